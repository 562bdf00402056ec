package kine

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/containerd/log"
	"github.com/sirupsen/logrus"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

func TestFailedWriteLogsOnlyKeyAndError(t *testing.T) {
	t.Parallel()
	full := errors.New("database or disk is full")
	for _, request := range []any{
		txn(0, clientv3.OpPut("/k", "hunter2")),
		txn(7, clientv3.OpDelete("/k")),
		&etcdserverpb.PutRequest{Key: []byte("/k"), Value: []byte("hunter2")},
	} {
		var out bytes.Buffer
		logger := logrus.New()
		logger.SetOutput(&out)
		ctx := log.WithLogger(t.Context(), logrus.NewEntry(logger))
		_, err := logFailedWrite(ctx, request, nil, func(context.Context, any) (any, error) { return nil, full })
		line := out.String()
		if !errors.Is(err, full) || !strings.Contains(line, full.Error()) || !strings.Contains(line, "name=/k") || strings.Contains(line, "hunter2") {
			t.Errorf("%v returns %v, and logs %q", request, err, line)
		}
	}
}
