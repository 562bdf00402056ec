package kine

import (
	"context"
	"errors"
	"fmt"

	"github.com/containerd/log"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// errNotWritten is returned for a write that the database rejected.
var errNotWritten = status.Error(codes.Internal, "the database rejected the write: the disk is full or failing")

// maxAttempts is how often a rejected write is tried. A database can reject a write right after its
// start and accept it immediately afterwards; a full disk rejects every attempt.
const maxAttempts = 3

// correctTxn corrects kine's response to transactions on an external database (0.17.10). If the
// database skips a row without an error, as MySQL's INSERT IGNORE can, kine reports a conflict,
// which the API server retries forever. Remove it when kine tells the two apart.
func correctTxn(ctx context.Context, request any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (answer any, err error) {
	for attempt := 1; ; attempt++ {
		if answer, err = runTxn(ctx, request, info, handler); !errors.Is(err, errNotWritten) {
			return answer, err
		}
		key, _, _ := comparedKey(request.(*etcdserverpb.TxnRequest)) // only transactions return errNotWritten
		entry := log.G(ctx).WithError(err).WithField("name", string(key)).WithField("count", attempt)
		if attempt == maxAttempts || ctx.Err() != nil {
			entry.Error("database rejected a write")
			return nil, err
		}
		entry.Debug("database rejected a write, retrying")
	}
}

// runTxn runs a transaction once. It returns errNotWritten if the database rejected it.
func runTxn(ctx context.Context, request any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
	answer, err := handler(ctx, request)
	req, isTxn := request.(*etcdserverpb.TxnRequest)
	res, answered := answer.(*etcdserverpb.TxnResponse)
	if err != nil || !isTxn || !answered {
		return answer, err
	}
	key, expected, known := comparedKey(req)
	switch {
	case !known, res.Succeeded:
		return answer, nil
	case expected == 0 && puts(req):
		err = checkExists(ctx, info.Server, key)
	case expected != 0 && foundRevision(res) == expected:
		err = errNotWritten // the key is unchanged, so there was no conflict
	}
	if err != nil {
		return nil, err
	}
	return answer, nil
}

// comparedKey returns the key of a transaction of the API server and the revision that it requires.
func comparedKey(req *etcdserverpb.TxnRequest) (key []byte, revision int64, ok bool) {
	if len(req.Compare) != 1 || len(req.Success) != 1 {
		return nil, 0, false
	}
	c := req.Compare[0]
	return c.Key, c.GetModRevision(), c.Target == etcdserverpb.Compare_MOD && c.Result == etcdserverpb.Compare_EQUAL
}

func puts(req *etcdserverpb.TxnRequest) bool { return req.Success[0].GetRequestPut() != nil }

// foundRevision returns the current revision of the key after a conflict.
func foundRevision(res *etcdserverpb.TxnResponse) int64 {
	for _, r := range res.Responses {
		for _, kv := range r.GetResponseRange().GetKvs() {
			return kv.ModRevision
		}
	}
	return 0
}

// checkExists checks that a key exists, which kine has refused to create for that reason.
func checkExists(ctx context.Context, server any, key []byte) error {
	kv, ok := server.(etcdserverpb.KVServer)
	if !ok {
		return fmt.Errorf("unexpected type %T of kine's server", server)
	}
	now, err := kv.Range(ctx, &etcdserverpb.RangeRequest{Key: key, KeysOnly: true})
	switch {
	case err != nil:
		return fmt.Errorf("read existing key: %w", err)
	case len(now.Kvs) == 0:
		return errNotWritten
	}
	return nil
}
