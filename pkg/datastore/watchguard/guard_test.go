package watchguard

import (
	"net"
	"slices"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

// The revisions of the progress reports before and after the client has dropped a canceled watch.
const earlyRevision, lateRevision = 5, 6

// cancelingServer accepts two watches, and cancels the first as kine cancels a watch that has fallen behind.
type cancelingServer struct {
	etcdserverpb.UnimplementedWatchServer
}

func (cancelingServer) Watch(stream etcdserverpb.Watch_WatchServer) error {
	send := func(r *etcdserverpb.WatchResponse, revision int64) {
		r.Header = &etcdserverpb.ResponseHeader{Revision: revision}
		_ = stream.Send(r) // the next Recv fails, too
	}
	for created := int64(0); ; {
		request, err := stream.Recv()
		if err != nil {
			return err
		}
		switch {
		case request.GetCreateRequest() != nil:
			created++
			send(&etcdserverpb.WatchResponse{WatchId: created, Created: true}, 1)
		case request.GetProgressRequest() != nil:
			send(&etcdserverpb.WatchResponse{WatchId: 1, Canceled: true}, 0)
			for range 100 {
				send(&etcdserverpb.WatchResponse{WatchId: clientv3.InvalidWatchID}, earlyRevision)
			}
		case request.GetCancelRequest() != nil:
			send(&etcdserverpb.WatchResponse{WatchId: clientv3.InvalidWatchID}, lateRevision)
		}
	}
}

func TestClientGetsProgressOnlyAfterItHasDroppedCanceledWatch(t *testing.T) {
	t.Parallel()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer(grpc.StreamInterceptor(Intercept))
	etcdserverpb.RegisterWatchServer(server, cancelingServer{})
	go func() { _ = server.Serve(listener) }() // the watches fail if it does
	defer server.Stop()
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{listener.Addr().String()}, Logger: zap.NewNop()})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = client.Close() }()

	canceled := client.Watch(t.Context(), "first")
	remaining := client.Watch(t.Context(), "second")
	if err := client.RequestProgress(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := <-remaining; !got.IsProgressNotify() || got.Header.GetRevision() != lateRevision {
		t.Errorf("the remaining watch got %+v, want progress with revision %d", got, lateRevision)
	}
	if got, isOpen := <-canceled; isOpen {
		t.Errorf("the canceled watch got %+v", got)
	}
}

func TestAbandonedWatchDoesNotWithholdProgressForever(t *testing.T) {
	t.Parallel()
	s := guardedStream{canceledAt: map[int64]time.Time{1: time.Now().Add(-dropTimeout)}}
	if !s.admit(&etcdserverpb.WatchResponse{WatchId: clientv3.InvalidWatchID}) {
		t.Error("the progress report is withheld")
	}
}

// recordingStream keeps the responses that reach the client.
type recordingStream struct {
	grpc.ServerStream
	sent []*etcdserverpb.WatchResponse
}

func (s *recordingStream) SendMsg(message any) error {
	s.sent = append(s.sent, message.(*etcdserverpb.WatchResponse))
	return nil
}

func TestDelayedConfirmationArrivesOnce(t *testing.T) {
	t.Parallel()
	confirmed := &etcdserverpb.WatchResponse{WatchId: 1, Canceled: true}
	event := &etcdserverpb.WatchResponse{WatchId: 2}
	client := &recordingStream{}
	s := guardedStream{ServerStream: client, delayed: []confirmation{{response: confirmed, at: time.Now().Add(-dropTimeout)}}}
	for range 2 {
		if err := s.SendMsg(event); err != nil {
			t.Fatal(err)
		}
	}
	if want := []*etcdserverpb.WatchResponse{confirmed, event, event}; !slices.Equal(client.sent, want) {
		t.Errorf("the client got %v, want %v", client.sent, want)
	}
}
