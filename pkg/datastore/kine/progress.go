package kine

import (
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

// dropTimeout ends the wait for a client to drop a canceled watch. If the client has abandoned a watch before
// its creation, and that watch gets no event, the client never asks to cancel it.
const dropTimeout = 30 * time.Second

// withholdProgress drops the progress reports for all watches of a stream while its client may still list a watch
// that kine has canceled, as kine does when a watch falls behind. The API server asks for progress until it gets a report.
//
// Upstream (etcd 3.7, issue 21969): the client sends such a report to the closed channel of that watch, and panics.
// Remove it when the client skips canceled watches.
func withholdProgress(server any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
	return handler(server, &progressStream{ServerStream: stream, canceledAt: map[int64]time.Time{}})
}

type progressStream struct {
	grpc.ServerStream
	mu sync.Mutex
	// canceledAt has the IDs of the watches that the client lists, with the zero time for a watch that runs. The client
	// asks to cancel each watch that it drops.
	canceledAt map[int64]time.Time
}

// RecvMsg receives the next message.
func (s *progressStream) RecvMsg(message any) error {
	if err := s.ServerStream.RecvMsg(message); err != nil {
		return err
	}
	request, _ := message.(*etcdserverpb.WatchRequest) // the getters accept nil
	if cancel := request.GetCancelRequest(); cancel != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.canceledAt, cancel.WatchId)
	}
	return nil
}

// SendMsg sends a message, unless it is a progress report that the client may not survive.
func (s *progressStream) SendMsg(message any) error {
	response, isOfWatch := message.(*etcdserverpb.WatchResponse)
	if isOfWatch && !s.admit(response) {
		return nil
	}
	return s.ServerStream.SendMsg(message)
}

// admit records the start or the end of a watch, and reports whether a response may be sent.
func (s *progressStream) admit(r *etcdserverpb.WatchResponse) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, isListed := s.canceledAt[r.WatchId]
	switch {
	case r.Created && r.Canceled: // a refusal, which the client never lists
	case r.Created:
		s.canceledAt[r.WatchId] = time.Time{}
	case r.Canceled && isListed:
		s.canceledAt[r.WatchId] = time.Now()
	case r.WatchId == clientv3.InvalidWatchID:
		for _, at := range s.canceledAt {
			if time.Since(at) < dropTimeout {
				return false
			}
		}
	}
	return true
}
