package scenario

import (
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// MustStartKelp starts kelp and waits until it is ready.
func (s *Server) MustStartKelp(t *testing.T) time.Duration {
	t.Helper()
	took, err := s.StartKelp(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return took
}

// MustStopKelp stops kelp with systemctl and returns how long that took.
func (s *Server) MustStopKelp(t *testing.T) time.Duration {
	t.Helper()
	took, err := s.StopKelp(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return took
}

// PID returns the process ID of kelp.
func (s *Server) PID(t *testing.T) string {
	t.Helper()
	return s.MustShell(t, "systemctl show --property=MainPID --value kelp")
}

// PauseKelp stops the process of kelp with SIGSTOP, and resumes it when the test ends or calls
// resume. The systemd watchdog is disabled meanwhile: on a slow machine it would restart kelp.
func (s *Server) PauseKelp(t *testing.T) (resume func()) {
	t.Helper()
	s.MustShell(t, "systemctl service-watchdogs no; systemctl kill --signal=STOP --kill-whom=main kelp")
	resume = sync.OnceFunc(func() {
		if _, err := s.Shell(ContextOf(t), "systemctl kill --signal=CONT --kill-whom=main kelp; systemctl service-watchdogs yes"); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(resume)
	return resume
}

// Kelp runs kelp with these arguments, and returns its output and exit status.
func (s *Server) Kelp(t *testing.T, args ...string) (string, int) {
	t.Helper()
	r, err := s.Exec(t.Context(), "", append([]string{hosts.KelpPath}, args...)...)
	if err != nil {
		t.Fatal(err)
	}
	return r.Stdout + r.Stderr, r.Code
}

// CheckError fails the test unless kelp exits with an error that contains text.
func (s *Server) CheckError(t *testing.T, text string, args ...string) {
	t.Helper()
	r, err := s.Exec(t.Context(), "", append([]string{hosts.KelpPath}, args...)...)
	if err != nil || r.Code == 0 || !strings.Contains(r.Stderr, text) {
		t.Errorf("kelp %s: exit status %d, %v, with the error %q; want %q", strings.Join(args, " "), r.Code, err, r.Stderr, text)
	}
}
