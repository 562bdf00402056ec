package preflight

import (
	"os/exec"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/config"
)

const (
	dropIns              = config.DefaultFile + ".d"
	useNativeSnapshotter = "mkdir -p " + dropIns + " && echo 'containerd: {snapshotter: native}' >" + dropIns + "/50-snapshotter.yaml"
)

// Command returns one line for a shell of root that fixes the errors that a command can fix, or "".
func (r Report) Command() string {
	var commands []string
	for _, f := range r.Findings {
		if f.Level == Error && f.Command != "" && !slices.Contains(commands, f.Command) {
			commands = append(commands, f.Command)
		}
	}
	return strings.Join(commands, " && ")
}

// installCommand returns the command that installs a package, or "" without a known package manager.
func installCommand(name string) string {
	for _, install := range []string{"apt-get update && apt-get install -y", "dnf install -y", "zypper install -y", "apk add", "pacman -S"} {
		if _, err := exec.LookPath(strings.Fields(install)[0]); err == nil {
			return install + " " + name
		}
	}
	return ""
}
