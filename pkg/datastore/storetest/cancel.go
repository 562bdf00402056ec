package storetest

import (
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
)

// cancelWatch checks that the datastore does not confirm the cancellation of a watch at once, because etcd's client
// can panic after such a confirmation. A datastore answers the requests of a stream in their order.
func cancelWatch(t *testing.T, s store) {
	stream, err := etcdserverpb.NewWatchClient(s.ActiveConnection()).Watch(s.ctx)
	if err != nil {
		t.Fatal(err)
	}
	create := func() int64 {
		request := &etcdserverpb.WatchRequest_CreateRequest{CreateRequest: &etcdserverpb.WatchCreateRequest{Key: []byte(s.prefix)}}
		if err := stream.Send(&etcdserverpb.WatchRequest{RequestUnion: request}); err != nil {
			t.Fatal(err)
		}
		response, err := stream.Recv()
		if err != nil || !response.Created {
			t.Fatalf("got %v and %v, want a new watch", response, err)
		}
		return response.WatchId
	}
	request := &etcdserverpb.WatchRequest_CancelRequest{CancelRequest: &etcdserverpb.WatchCancelRequest{WatchId: create()}}
	if err := stream.Send(&etcdserverpb.WatchRequest{RequestUnion: request}); err != nil {
		t.Fatal(err)
	}
	create()
}
