package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// profile sets up the login shells of the host. Go would reuse the results of unit tests from this
// machine, without running the programs of the host. It does not if GODEBUG differs, in which it ignores
// unknown names.
const profile = `export PATH=/usr/local/go/bin:$PATH GOTOOLCHAIN=local GOPROXY=%s GODEBUG=testhost=%s
cd /root/kelp
`

// addKernelFiles adds the files that each real machine has, and that systemd-nspawn leaves out. Unit tests
// make a mount that hangs with /dev/fuse, and kelp finds the devices of a btrfs in /sys/fs/btrfs. That
// directory is a link here, because the kernel may load the module for btrfs only at the first mount.
const addKernelFiles = `[ -e /dev/fuse ] || mknod -m 666 /dev/fuse c 10 229
if [ "$(stat -fc %T /sys)" = tmpfs ]; then
	mkdir /run/sysfs
	mount -t sysfs -o ro sysfs /run/sysfs
	mount -o remount,bind,rw /sys
	ln -s /run/sysfs/fs/btrfs /sys/fs/btrfs
	mount -o remount,bind,ro /sys
fi`

// machine is the test host with its clone.
type machine struct {
	host  *hosts.Host
	clone string // the directory on this machine that the host has as /root/kelp
}

// goSettings are those of this machine, from go env.
type goSettings struct {
	GOROOT, GOCACHE, GOMODCACHE, GOPROXY string
}

func readGoSettings(ctx context.Context) (goSettings, error) {
	var settings goSettings
	out, err := exec.CommandContext(ctx, "go", "env", "-json").Output()
	if err != nil {
		return settings, fmt.Errorf("run go env: %w", err)
	}
	err = json.Unmarshal(out, &settings)
	return settings, err
}

// boot clones a commit, and boots a host with the clone.
func boot(ctx context.Context, lab *hosts.Lab, commit string, mirrors *relay, sources string) (*machine, error) {
	settings, err := readGoSettings(ctx)
	if err != nil {
		return nil, err
	}
	m := &machine{clone: filepath.Join(lab.Dir, "clone")}
	// The disks of its own test hosts cannot be on the overlay of this one.
	temporary := filepath.Join(lab.Dir, "var-tmp")
	// The host cannot read the repositories from which this checkout borrows objects, so --dissociate copies the objects.
	const script = `commit=$(git rev-parse --verify "$1^{commit}")
git clone --quiet --no-hardlinks --dissociate --no-checkout . "$2"
git -C "$2" checkout --quiet --detach "$commit"
mkdir -m 1777 "$3"`
	if out, err := exec.CommandContext(ctx, "sh", "-euc", script, "sh", commit, m.clone, temporary).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("clone the commit %s: %w: %s", commit, err, out)
	}
	m.host, err = lab.Boot(ctx, hosts.Spec{
		Name: "new-machine",
		Bind: map[string]string{"/usr/local/go": settings.GOROOT},
		BindWritable: map[string]string{
			"/root/kelp": m.clone, "/var/tmp": temporary,
			"/root/.cache/go-build": settings.GOCACHE, "/root/go/pkg/mod": settings.GOMODCACHE,
		},
	})
	if err != nil {
		return nil, err
	}
	if _, err := m.host.Run(ctx, "sh", "-euc", addKernelFiles); err != nil {
		return nil, err
	}
	sources, err = mirrors.addSources(sources)
	if err != nil {
		return nil, err
	}
	if err := m.host.WriteFile(ctx, "/etc/apt/sources.list", sources); err != nil {
		return nil, err
	}
	first, _, _ := strings.Cut(strings.ReplaceAll(settings.GOPROXY, "|", ","), ",")
	modules, err := mirrors.add(first)
	if err != nil {
		return nil, fmt.Errorf("use GOPROXY: %w", err)
	}
	return m, m.host.WriteFile(ctx, "/root/.profile", fmt.Sprintf(profile, modules, lab.Name))
}

// saveLogs copies the logs of the tests on the host, if there are any, to a directory below logs.
func (m *machine) saveLogs(logs string) error {
	saved := filepath.Join(logs, m.host.Name)
	if err := os.RemoveAll(saved); err != nil {
		return err
	}
	err := os.CopyFS(saved, os.DirFS(filepath.Join(m.clone, ".build/test-logs")))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("save the logs of the host: %w", err)
	}
	return nil
}
