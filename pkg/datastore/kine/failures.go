package kine

import (
	"context"
	"errors"

	"github.com/containerd/log"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
)

// logFailedWrite logs the key and the error of a write that fails. Package process drops kine's own message,
// which contains the whole object.
func logFailedWrite(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
	answer, err := handler(ctx, request)
	if err == nil || errors.Is(err, context.Canceled) {
		return answer, err
	}
	if key, isWrite := writtenKey(request); isWrite {
		log.G(ctx).WithError(err).WithField("name", string(key)).Error("failed to write to the database")
	}
	return answer, err
}

// writtenKey returns the first key that a request writes or deletes.
func writtenKey(request any) (key []byte, isWrite bool) {
	switch r := request.(type) {
	case *etcdserverpb.PutRequest:
		return r.Key, true
	case *etcdserverpb.TxnRequest:
		for _, op := range r.Success {
			if put := op.GetRequestPut(); put != nil {
				return put.Key, true
			}
			if deletion := op.GetRequestDeleteRange(); deletion != nil {
				return deletion.Key, true
			}
		}
		return nil, true
	}
	return nil, false
}
