package setup

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/need"
)

func TestTerminalAsksAgainForInvalidPlace(t *testing.T) {
	t.Parallel()
	answers := []string{"backups", "nas:/backups", "/mnt/backups"}
	var asked []string
	p := mustPlan(t, Request{Current: newServer(t, "", nil).Running(), Ask: func(q Question) (string, error) {
		asked = append(asked, q.Text)
		return answers[len(asked)-1], nil
	}})
	if p.get(sharedDirFlag) != answers[2] || !strings.Contains(asked[1], "slash") || !strings.Contains(asked[2], "mount the share") {
		t.Errorf("the questions %q lead to %v", asked, p.Settings)
	}
}

func TestDirectoryInMemoryIsRefused(t *testing.T) {
	t.Parallel()
	dir, err := os.MkdirTemp("/dev/shm", "kelp-test-")
	if err != nil {
		need.Missing(t, "a writable /dev/shm: %v", err)
	}
	defer os.Remove(dir)
	s := newServer(t, "", nil)
	_, err = s.try(t.Context(), mustPlan(t, Request{Current: s.Running(), Place: dir}))
	if !strings.Contains(fmt.Sprint(err), "in memory") {
		t.Errorf("got %v, want a refusal", err)
	}
}
