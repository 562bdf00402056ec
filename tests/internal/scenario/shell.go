package scenario

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// MustShell runs a script on the host and returns its output. The test fails if the script fails.
func (s *Server) MustShell(t *testing.T, script string) string {
	t.Helper()
	out, err := s.Shell(t.Context(), script)
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(out)
}

// MustWriteFile writes a file on the host. The test fails if that fails.
func (s *Server) MustWriteFile(t *testing.T, path, text string) {
	t.Helper()
	if err := s.WriteFile(t.Context(), path, text); err != nil {
		t.Fatal(err)
	}
}

// AwaitOutput waits until a script succeeds and prints exactly this text.
func (s *Server) AwaitOutput(t *testing.T, script, want string) {
	t.Helper()
	hosts.Eventually(t, Soon, fmt.Sprintf("%s prints %q", script, want), func(ctx context.Context) error {
		out, err := s.Shell(ctx, script)
		if err == nil && strings.TrimSpace(out) != want {
			return errors.New(out)
		}
		return err
	})
}

// AwaitOutputWithin is like AwaitOutput, with another limit.
func (s *Server) AwaitOutputWithin(t *testing.T, limit time.Duration, script, want string) {
	t.Helper()
	hosts.Eventually(t, limit, fmt.Sprintf("%s prints %q", script, want), func(ctx context.Context) error {
		out, err := s.Shell(ctx, script)
		if err == nil && strings.TrimSpace(out) != want {
			return errors.New(out)
		}
		return err
	})
}

// ContainsFold reports whether text contains part, in any case.
func ContainsFold(text, part string) bool {
	return strings.Contains(strings.ToLower(text), strings.ToLower(part))
}
