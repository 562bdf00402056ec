package watchguard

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

// Intercept is a stream interceptor that guards the clients of watches. It passes other streams unchanged.
func Intercept(server any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
	return handler(server, &guardedStream{ServerStream: stream, canceledAt: map[int64]time.Time{}})
}

type guardedStream struct {
	grpc.ServerStream
	mu sync.Mutex
	// canceledAt contains the IDs of the watches that the client has not asked to cancel, with the zero time for a
	// watch that runs.
	canceledAt map[int64]time.Time
	delayed    []confirmation // the oldest first
}

// confirmation is the server's answer to a request to cancel a watch.
type confirmation struct {
	response *etcdserverpb.WatchResponse
	at       time.Time
}

// RecvMsg receives the next message.
func (s *guardedStream) RecvMsg(message any) error {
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

// SendMsg sends a message, unless the client may not survive it now.
func (s *guardedStream) SendMsg(message any) error {
	response, isOfWatch := message.(*etcdserverpb.WatchResponse)
	if !isOfWatch {
		return s.ServerStream.SendMsg(message)
	}
	for _, due := range s.takeDue() {
		if err := s.ServerStream.SendMsg(due); err != nil {
			return err
		}
	}
	if !s.admit(response) {
		return nil
	}
	return s.ServerStream.SendMsg(message)
}

// takeDue removes and returns the confirmations that have waited long enough.
func (s *guardedStream) takeDue() []*etcdserverpb.WatchResponse {
	s.mu.Lock()
	defer s.mu.Unlock()
	var due []*etcdserverpb.WatchResponse
	for len(s.delayed) > 0 && time.Since(s.delayed[0].at) >= dropTimeout {
		due = append(due, s.delayed[0].response)
		s.delayed = s.delayed[1:]
	}
	return due
}

// admit records the start or the end of a watch, and reports whether a response may be sent now.
func (s *guardedStream) admit(r *etcdserverpb.WatchResponse) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, isListed := s.canceledAt[r.WatchId]
	closesChannel := r.Canceled && r.CompactRevision == 0 // the client treats a compaction like an event
	switch {
	case r.Created && r.Canceled: // a refusal, which the client never lists
	case r.Created:
		s.canceledAt[r.WatchId] = time.Time{}
	case closesChannel && isListed:
		s.canceledAt[r.WatchId] = time.Now()
	case closesChannel:
		s.delayed = append(s.delayed, confirmation{response: r, at: time.Now()})
		return false
	case r.WatchId == clientv3.InvalidWatchID:
		for _, at := range s.canceledAt {
			if time.Since(at) < dropTimeout {
				return false
			}
		}
	}
	return true
}
