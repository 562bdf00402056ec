package machine

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/process/bootguard"
)

// No unit test calls Local.Reboot or Local.Restart: they act on the machine that runs the tests.

func TestOnlyEnabledServicesReboot(t *testing.T) {
	t.Parallel()
	for s, want := range map[service]string{
		{unit: "kelp.service", enabled: true}:                "[systemctl reboot --no-block] <nil>",
		{unit: "kelp.service"}:                               "[] kelp would not start after a reboot: run systemctl enable kelp.service",
		{openRC: "kelp", init: "init", enabled: true}:        "[reboot] <nil>",
		{openRC: "kelp", init: "openrc-init", enabled: true}: "[openrc-shutdown --reboot now] <nil>",
		{openRC: "kelp-agent"}:                               "[] kelp would not start after a reboot: run rc-update add kelp-agent",
		{}:                                                   "[] kelp is not a service of systemd or OpenRC",
	} {
		command, err := s.rebootCommand()
		if got := fmt.Sprintf("%v %v", command, err); !strings.HasPrefix(got, want) {
			t.Errorf("%+v: %s, want %s", s, got, want)
		}
	}
}

// An ID in another form would look like a reboot after an upgrade.
func TestBootIDHasStartTimeOfInit(t *testing.T) {
	t.Parallel()
	// The start time is field 22 in proc_pid_stat(5), and the 20th after the name.
	want, err := exec.Command("sh", "-c", `printf %s/%s $(cat /proc/sys/kernel/random/boot_id) $(sed 's/.*) //' /proc/1/stat | cut -d' ' -f20)`).Output()
	if err != nil {
		t.Fatal(err)
	}
	if got, err := (Local{}).BootID(); got != string(want) || err != nil {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestNoRestartDuringUpgradeOfMachine(t *testing.T) {
	t.Parallel()
	u := Upgrade{Config: config.Default()}
	u.Config.DataDir = t.TempDir()
	calls := 0
	try := func() error { return Local{Config: u.Config}.ifSafeToStop(func() error { calls++; return nil }) }
	if err := try(); err != nil {
		t.Fatal(err)
	}
	unlock, err := u.lock()
	if err != nil {
		t.Fatal(err)
	}
	if err := try(); err == nil {
		t.Error("no error during the download")
	}
	unlock()
	if err := u.store().Begin(bootguard.Record{ID: "1", To: "v2"}); err != nil {
		t.Fatal(err)
	}
	if err := try(); err == nil || calls != 1 {
		t.Errorf("before the upgrade is confirmed: %v, %d calls in all, want 1", err, calls)
	}
}
