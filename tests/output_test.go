//go:build e2e

package tests

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/hosts"
)

// log returns the log of kelp. On a busy machine, the journal can be seconds behind without --sync.
func (s *server) log(t *testing.T) string {
	t.Helper()
	return s.run(t, "journalctl --sync; journalctl --unit=kelp --no-pager --output=cat")
}

// awaitLog waits until the log of kelp contains text. Earlier messages count, too.
func (s *server) awaitLog(t *testing.T, limit time.Duration, text string) {
	t.Helper()
	s.awaitLogCount(t, limit, text, 1)
}

// awaitLogCount waits until the log of kelp contains text at least n times.
func (s *server) awaitLogCount(t *testing.T, limit time.Duration, text string, n int) {
	t.Helper()
	hosts.Eventually(t, limit, "kelp logs "+text, func(ctx context.Context) error {
		out, err := s.Run(ctx, "journalctl", "--unit=kelp", "--no-pager", "--output=cat")
		if found := strings.Count(out, text); err == nil && found < n {
			return fmt.Errorf("the log contains it %d times, want %d", found, n)
		}
		return err
	})
}

// awaitOutput waits until a script succeeds and prints exactly this text.
func (s *server) awaitOutput(t *testing.T, script, want string) {
	t.Helper()
	hosts.Eventually(t, soon, fmt.Sprintf("%s prints %q", script, want), func(ctx context.Context) error {
		out, err := s.Shell(ctx, script)
		if err == nil && strings.TrimSpace(out) != want {
			return errors.New(out)
		}
		return err
	})
}
