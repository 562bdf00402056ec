package localapi

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

func snapshot() supervisor.Snapshot {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	return supervisor.Snapshot{Started: now, Components: []supervisor.Status{
		{Name: names.Certificates, State: supervisor.Ready, Since: now, Once: true},
		{Name: names.APIServer, State: supervisor.Degraded, Since: now, ReadyAfter: 1.25},
	}}
}

func newServer(path string) *Server {
	s := New(config.Config{Node: config.Node{Name: "n1"}}, "https://127.0.0.1:6443", snapshot)
	s.path = path
	return s
}

func TestAskReportsThatKelpIsNotRunning(t *testing.T) {
	t.Parallel()
	socket := filepath.Join(t.TempDir(), "kelp.sock")
	if _, err := Ask(t.Context(), socket); !errors.Is(err, ErrNotRunning) {
		t.Errorf("without a socket: %v", err)
	}
	if err := os.WriteFile(socket, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Ask(t.Context(), socket); !errors.Is(err, ErrNotRunning) {
		t.Errorf("with a stale socket: %v", err)
	}
}

func TestStatusContainsTheSnapshot(t *testing.T) {
	t.Parallel()
	response := httptest.NewRecorder()
	newServer("").http.Handler.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/status", nil))
	body := response.Body.String()
	for _, want := range []string{`"node":"n1"`, `"ready":false`, `"state":"degraded"`, `"readyAfter":1.25`} {
		if !strings.Contains(body, want) {
			t.Errorf("%s is missing in %s", want, body)
		}
	}
}

func TestAskOverTheSocket(t *testing.T) {
	t.Parallel()
	socket := filepath.Join(t.TempDir(), "run", "kelp.sock")
	listen := func() *Server {
		s := newServer(socket)
		if err := s.Listen(t.Context()); err != nil {
			t.Fatal(err)
		}
		return s
	}
	// A process that was killed leaves its socket behind.
	defer listen().Close()
	s := listen()
	if info, err := os.Stat(socket); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the socket's mode is %v, %v", info, err)
	}
	st, err := Ask(t.Context(), socket)
	if err != nil || st.Node != "n1" || len(st.Components) != 2 || st.PID != os.Getpid() {
		t.Errorf("got %+v, %v", st, err)
	}
	s.Close()
	if _, err := os.Stat(socket); !os.IsNotExist(err) {
		t.Errorf("the socket was left behind: %v", err)
	}
}

func TestOnlyRootAndTheOwnUserAreAllowed(t *testing.T) {
	t.Parallel()
	if own := uint32(os.Geteuid()); !allowed(0) || !allowed(own) || allowed(own+1) {
		t.Error("the wrong users are allowed")
	}
}
