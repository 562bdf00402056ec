package kine

import (
	"context"
	"errors"

	"github.com/containerd/log"
	"google.golang.org/grpc"

	"github.com/kelp-project/kelp/pkg/datastore/room"
)

// logFailedWrite logs the key and the error of a write that fails. Package process drops kine's own message,
// which contains the whole object.
func logFailedWrite(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
	answer, err := handler(ctx, request)
	if err == nil || errors.Is(err, context.Canceled) {
		return answer, err
	}
	if w, isWrite := room.WriteOf(request); isWrite {
		log.G(ctx).WithError(err).WithField("name", w.Key).Error("failed to write to the database")
	}
	return answer, err
}
