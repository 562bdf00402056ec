package scenario

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// Log returns the log of kelp. On a busy machine, the journal can be seconds behind without --sync.
func (s *Server) Log(t *testing.T) string {
	t.Helper()
	return s.MustShell(t, "journalctl --sync; journalctl --unit=kelp --no-pager --output=cat")
}

// AwaitLog waits until the log of kelp contains text. Earlier messages count, too.
func (s *Server) AwaitLog(t *testing.T, limit time.Duration, text string) {
	t.Helper()
	s.AwaitLogCount(t, limit, text, 1)
}

// AwaitLogCount waits until the log of kelp contains text at least n times.
func (s *Server) AwaitLogCount(t *testing.T, limit time.Duration, text string, n int) {
	t.Helper()
	hosts.Eventually(t, limit, "kelp logs "+text, func(ctx context.Context) error {
		out, err := s.Run(ctx, "journalctl", "--unit=kelp", "--no-pager", "--output=cat")
		if found := strings.Count(out, text); err == nil && found < n {
			return fmt.Errorf("the log contains it %d times, want %d", found, n)
		}
		return err
	})
}

// KelpStarts returns how often kelp has logged a start on the host.
func (s *Server) KelpStarts(t *testing.T) int {
	t.Helper()
	return strings.Count(s.Log(t), "starting kelp server")
}
