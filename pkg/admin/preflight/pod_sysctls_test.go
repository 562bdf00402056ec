package preflight

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestProfileThatDeniesOnlyRuncIsAnError(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		byPath, detached error
		want             int
	}{
		"a plain host":          {nil, nil, 0},
		"the profile of LXC":    {nil, unix.EACCES, 1},
		"a user without root":   {unix.EACCES, unix.EACCES, 0},
		"a read-only /proc/sys": {unix.EROFS, nil, 0},
	} {
		if got := checkPodSysctls(c.byPath, c.detached); len(got) != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
	if got := tryPodSysctls(); len(got) > 0 {
		t.Errorf("on this machine: %v", got)
	}
}
