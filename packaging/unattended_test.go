package packaging

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/need"
)

// Test hosts reach no mirror, so no scenario runs the block of the manual that configures apt.
func TestSettingsForUnattendedUpgradesAddKernelOfRaspberryPi(t *testing.T) {
	m := newMachine(t)
	need.Programs(t, "apt-config")
	page, err := os.ReadFile("../docs/updates.md")
	if err != nil {
		t.Fatal(err)
	}
	_, settings, _ := strings.Cut(string(page), "/52kelp <<END\n")
	settings, _, _ = strings.Cut(settings, "END\n")
	m.write("apt.conf", `Unattended-Upgrade::Origins-Pattern { "origin=Debian"; };`+"\n"+settings)
	cmd := exec.CommandContext(t.Context(), "apt-config", "--config-file", m.dir+"/apt.conf", "dump", "Unattended-Upgrade")
	out, err := cmd.CombinedOutput()
	for _, origin := range []string{"Debian", "Raspberry Pi Foundation"} {
		if err != nil || !strings.Contains(string(out), `Origins-Pattern:: "origin=`+origin+`";`) {
			t.Errorf("apt lacks the origin %s: %v\n%s", origin, err, out)
		}
	}
}
