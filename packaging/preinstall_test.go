package packaging

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/need"
)

// runPreinstall runs shell commands with the functions of preinstall.sh, in a directory that is their $1.
func runPreinstall(t *testing.T, commands string) (string, error) {
	t.Helper()
	need.Programs(t, textTools...)
	script, err := os.ReadFile("package/preinstall.sh")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "functions"), []byte(strings.TrimSuffix(string(script), "main \"$@\"\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := exec.CommandContext(t.Context(), "sh", "-euc", `cd "$1"; . ./functions; identity=identity.json default_data=.; `+commands, "sh", dir).CombinedOutput()
	return string(out), err
}

func TestPackageRefusesWhileAnOldKelpRuns(t *testing.T) {
	t.Parallel()
	const number = `printf '{\n  "format": %d,\n  "kelp": "v1"\n}\n' `
	const moved = `mkdir moved; printf '{\n  "dataDir": "moved",\n}\n' >identity.json; `
	for name, c := range map[string]struct {
		files            string
		running, refused bool
	}{
		"first installation":     {"true", false, false},
		"format 2":               {"true", true, true},
		"format 6":               {number + "6 >format.json", true, true},
		"format 6, stopped":      {number + "6 >format.json", false, false},
		"format 7":               {number + "7 >format.json", true, false},
		"format 10":              {number + "10 >format.json", true, false},
		"another data directory": {moved + number + "7 >moved/format.json", true, false},
	} {
		out, err := runPreinstall(t, fmt.Sprintf("%s; is_running() { %t; }; main upgrade", c.files, c.running))
		namesBothWays := strings.Contains(out, "da8414d7") && strings.Contains(out, "kelp-killall.sh")
		if (err != nil) != c.refused || namesBothWays != c.refused {
			t.Errorf("%s: %v, %s", name, err, out)
		}
	}
}

func TestPackageFindsARunningKelp(t *testing.T) {
	t.Parallel()
	// The process has the arguments "kelp agent". It ends when its input is closed.
	const start = `ln -s "$(command -v sh)" kelp; echo 'echo >started; read -r _ || true' >agent; mkfifo started; `
	if out, err := runPreinstall(t, start+`{ read -r _ <started; if is_running; then touch found; fi; } | ./kelp agent; test -e found`); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}

func TestInstallWithoutAStartAsksTheNewBinary(t *testing.T) {
	t.Parallel()
	const commands = `INSTALL_KELP_SKIP_START=true staged=$bin/kelp service=kelp version=v2 kelp=refuse; refuse() { echo "$*"; false; }; `
	if out, err := runInstall(t, commands+"runs() { true; }; upgrade_running"); err == nil || !strings.HasPrefix(out, "upgrade check-data\n") {
		t.Errorf("beside a running kelp: %v, %s", err, out)
	}
	if out, err := runInstall(t, commands+"runs() { false; }; upgrade_running"); err != nil {
		t.Errorf("without a running kelp: %v, %s", err, out)
	}
}
