package machine

import (
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/process/bootguard"
	"github.com/kelp-project/kelp/tests/need"
)

func TestKelpKeepsRunningIfItMightNotStartAgain(t *testing.T) {
	need.Privileges(t)
	h := newHost(t)
	if err := unix.Mount("tmpfs", h.Config.DataDir, "tmpfs", 0, "size=31m"); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Unmount(h.Config.DataDir, unix.MNT_DETACH) })
	previous := bootguard.Previous(h.Running.Program)
	h.write(previous, []byte(someProgram))
	_, wayBack := h.Prepare(t.Context(), Request{Source: previous, SHA256: someSum, takesBack: true})
	local := Local{Config: h.Config}
	stop := local.ifSafeToStop(func() error { return nil })
	for name, err := range map[string]error{"way back": wayBack, "before a drain": local.CheckReboot(t.Context()), "restart or reboot": stop} {
		if err == nil || !strings.Contains(err.Error(), "has 31 MiB free, and needs 200 MiB") {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, pending, err := h.store().Pending(); pending || err != nil {
		t.Errorf("the next start would change the version: %v", err)
	}
}
