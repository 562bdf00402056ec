package scenario

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// shared is the state of SharedServer.
var shared struct {
	once   sync.Once
	server *Server
	err    error
	took   time.Duration // of the first start
}

// SharedServer returns a server that one test at a time can use, in parallel to tests with their
// own hosts. It must be the first call of a test. The first test starts the server.
func SharedServer(t *testing.T) *Server {
	t.Helper()
	sharedHost.join(t, 1)
	first := false
	shared.once.Do(func() {
		first = true
		shared.server, shared.took, shared.err = startShared(context.WithoutCancel(t.Context()))
	})
	if shared.server != nil && (shared.err == nil || first) { // a failed start needs only one dump
		shared.server.dumpOnFailure(t)
	}
	if shared.err != nil {
		t.Fatalf("start the shared server: %v", shared.err)
	}
	return shared.server
}

// SharedStartTime returns how long the first start of the shared server took.
func SharedStartTime() time.Duration { return shared.took }

func startShared(ctx context.Context) (*Server, time.Duration, error) {
	s, err := Boot(ctx, hosts.Spec{Name: "main"}, "")
	if err != nil {
		return s, 0, err
	}
	if err := s.CopyIn(ctx, Env.Archive, ImagesDir+"/web.tar"); err != nil {
		return s, 0, err
	}
	took, err := s.StartKelp(ctx)
	return s, took, err
}
