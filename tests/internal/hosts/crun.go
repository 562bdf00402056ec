package hosts

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// CrunPath is the path at which InstallCrun puts crun.
const CrunPath = "/usr/local/bin/crun"

// packCrun creates .build/crun.tar in the checkout $1, unless it exists. The archive contains the crun of
// Debian 13 and its libraries, for /opt/crun. The crun of Debian 12 starts no pod.
const packCrun = `cd "$1"
mkdir -p .build
exec 9>.build/crun.lock
flock 9
[ ! -e .build/crun.tar ] || exit 0
dir=$PWD/.build/crun
rm -rf "$dir"
scripts/unpack-debian "$(dpkg --print-architecture)" "$dir" crun
cd "$dir"
libraries=$(echo usr/lib/*-linux-gnu)
loader=$(basename "$(patchelf --print-interpreter usr/bin/crun)")
patchelf --set-interpreter "/opt/crun/$libraries/$loader" --force-rpath --set-rpath "/opt/crun/$libraries" --output crun usr/bin/crun
tar -cf ../crun.tar.new --exclude=gconv crun "$libraries"
mv ../crun.tar.new ../crun.tar
rm -rf "$dir"`

// unpackCrun installs the archive from its input. crun refuses hybrid cgroups, but a host never mounts
// version 2 beside version 1, also if the machine does: see startNspawn.
const unpackCrun = `mkdir -p /opt/crun
tar -xC /opt/crun
install /opt/crun/crun ` + CrunPath + `
crun --version
rm -rf /run/crun # that command has created it, and a reboot would change the host`

// InstallCrun puts a working crun at CrunPath, where it stays after a reboot. The first call in a
// checkout downloads the package. It does not touch the data directory of kelp.
func (h *Host) InstallCrun(ctx context.Context) error {
	dir, err := checkout()
	if err != nil {
		return err
	}
	if err := run(ctx, "sh", "-euc", packCrun, "sh", dir); err != nil {
		return fmt.Errorf("get crun of Debian 13: %w", err)
	}
	archive, err := os.ReadFile(filepath.Join(dir, ".build", "crun.tar"))
	if err != nil {
		return fmt.Errorf("get crun of Debian 13: %w", err)
	}
	_, err = h.RunInput(ctx, string(archive), "sh", "-euc", unpackCrun)
	return err
}

// allHaveCrun reports whether each host gets crun before kelp starts, so that a suite runs with crun as the default.
func allHaveCrun() bool { return os.Getenv("KELP_TEST_CRUN") != "" }

// checkChoseCrun returns an error if a run with crun would test runc. A host without a kubelet has no record.
func (h *Host) checkChoseCrun(ctx context.Context) error {
	if _, err := h.Shell(ctx, `cd /var/lib/kelp/agent; test ! -e runtime.json || grep -q '"crun"' runtime.json`); err != nil {
		return fmt.Errorf("KELP_TEST_CRUN is set, but kelp has not chosen crun: %w", err)
	}
	return nil
}

// Containers are the numbers of a host's containers by runtime, including the pause containers.
type Containers struct{ Runc, Crun int }

// CountContainers counts the state files of the runtimes, which show what really created a container.
func (h *Host) CountContainers(ctx context.Context) (Containers, error) {
	out, err := h.Shell(ctx, `find /run -xdev -maxdepth 7 -ignore_readdir_race -type f -path '*/k8s.io/*' -printf '%f\n'`)
	var found Containers
	for _, name := range strings.Fields(out) {
		switch name {
		case "state.json":
			found.Runc++
		case "status":
			found.Crun++
		}
	}
	return found, err
}
