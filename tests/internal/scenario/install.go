package scenario

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// CheckInstallFails runs a script that must fail with the error want, and must not leave files.
func (s *Server) CheckInstallFails(t *testing.T, script, want string) {
	t.Helper()
	const files = "ls -A /usr/local/bin /etc/systemd/system /etc/kelp 2>&1 || true"
	before := s.MustShell(t, files)
	r, err := s.Exec(t.Context(), "", "sh", "-c", script)
	if err != nil {
		t.Fatal(err)
	}
	if r.Code == 0 || !strings.Contains(r.Stderr, want) || !strings.Contains(r.Stderr, "nothing was changed") {
		t.Errorf("%s: exit status %d, want an error with %q, got\n%s%s", script, r.Code, want, r.Stdout, r.Stderr)
	}
	if now := s.MustShell(t, files); now != before {
		t.Errorf("%s changed files (-before +after):\n%s", script, cmp.Diff(before, now))
	}
}
