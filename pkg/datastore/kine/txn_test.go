package kine

import (
	"context"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

// stored is a kine with one key.
type stored struct {
	etcdserverpb.UnimplementedKVServer
	revision int64 // 0 if the key does not exist
}

func (s stored) Range(_ context.Context, r *etcdserverpb.RangeRequest) (*etcdserverpb.RangeResponse, error) {
	res := &etcdserverpb.RangeResponse{}
	if s.revision != 0 {
		res.Kvs = []*mvccpb.KeyValue{{Key: r.Key, CreateRevision: s.revision, ModRevision: s.revision}}
	}
	return res, nil
}

// txn returns a transaction as sent by the API server.
func txn(expected int64, op clientv3.Op) *etcdserverpb.TxnRequest {
	unchanged := &etcdserverpb.Compare{
		Target: etcdserverpb.Compare_MOD, Result: etcdserverpb.Compare_EQUAL, Key: []byte("/k"),
		TargetUnion: &etcdserverpb.Compare_ModRevision{ModRevision: expected},
	}
	req := &etcdserverpb.TxnRequest{Compare: []*etcdserverpb.Compare{unchanged}}
	if op.IsPut() {
		req.Success = []*etcdserverpb.RequestOp{{Request: &etcdserverpb.RequestOp_RequestPut{RequestPut: &etcdserverpb.PutRequest{Key: []byte("/k")}}}}
	} else {
		req.Success = []*etcdserverpb.RequestOp{{Request: &etcdserverpb.RequestOp_RequestDeleteRange{RequestDeleteRange: &etcdserverpb.DeleteRangeRequest{Key: []byte("/k")}}}}
	}
	return req
}

func answered(succeeded bool, revision, found int64) *etcdserverpb.TxnResponse {
	res := &etcdserverpb.TxnResponse{Succeeded: succeeded, Header: &etcdserverpb.ResponseHeader{Revision: revision}}
	if found != 0 {
		kv := &mvccpb.KeyValue{Key: []byte("/k"), ModRevision: found}
		res.Responses = []*etcdserverpb.ResponseOp{{Response: &etcdserverpb.ResponseOp_ResponseRange{ResponseRange: &etcdserverpb.RangeResponse{Kvs: []*mvccpb.KeyValue{kv}}}}}
	}
	return res
}

func TestRejectedWritesAreReported(t *testing.T) {
	t.Parallel()
	put, remove := clientv3.OpPut("/k", ""), clientv3.OpDelete("/k")
	for name, c := range map[string]struct {
		request  *etcdserverpb.TxnRequest
		answer   *etcdserverpb.TxnResponse
		created  int64 // revision of the stored key
		rejected bool
	}{
		"create":                                {txn(0, put), answered(true, 7, 0), 7, false},
		"create again rejected by the database": {txn(0, put), answered(false, 7, 0), 0, true},
		"create an existing key":                {txn(0, put), answered(false, 7, 0), 5, false},
		"update":                                {txn(5, put), answered(true, 7, 0), 7, false},
		"update with an old revision":           {txn(5, put), answered(false, 7, 6), 6, false},
		"update rejected by the database":       {txn(5, put), answered(false, 7, 5), 5, true},
		"delete":                                {txn(5, remove), answered(true, 7, 0), 0, false},
		"delete rejected by the database":       {txn(5, remove), answered(false, 7, 5), 5, true},
		"delete a missing key":                  {txn(5, remove), answered(false, 7, 0), 0, false},
	} {
		info := &grpc.UnaryServerInfo{Server: stored{revision: c.created}}
		res, err := correctTxn(t.Context(), c.request, info, func(context.Context, any) (any, error) { return c.answer, nil })
		if (err != nil) != c.rejected || (res == nil) != c.rejected {
			t.Errorf("%s: %v, %v", name, res, err)
		}
	}
}

func TestRejectedWritesAreRetried(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		answers []*etcdserverpb.TxnResponse
		tries   int
		fails   bool
	}{
		"accepted at once":           {[]*etcdserverpb.TxnResponse{answered(true, 7, 0)}, 1, false},
		"accepted on the second try": {[]*etcdserverpb.TxnResponse{answered(false, 7, 5), answered(true, 8, 0)}, 2, false},
		"conflict on the second try": {[]*etcdserverpb.TxnResponse{answered(false, 7, 5), answered(false, 8, 8)}, 2, false},
		"always rejected":            {[]*etcdserverpb.TxnResponse{answered(false, 7, 5), answered(false, 7, 5), answered(false, 7, 5), answered(true, 8, 0)}, maxAttempts, true},
	} {
		tries := 0
		_, err := correctTxn(t.Context(), txn(5, clientv3.OpPut("/k", "")), &grpc.UnaryServerInfo{Server: stored{}}, func(context.Context, any) (any, error) {
			tries++
			return c.answers[tries-1], nil
		})
		if tries != c.tries || (err != nil) != c.fails {
			t.Errorf("%s: %d tries, %v", name, tries, err)
		}
	}
}
