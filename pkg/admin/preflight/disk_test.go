package preflight

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/tests/need"
)

func TestCheckDisk(t *testing.T) {
	t.Parallel()
	fine := Disk{Path: "/data", Free: 50 << 30, Inodes: 1 << 20, Limited: true, Magic: unix.EXT4_SUPER_MAGIC}
	with := func(change func(*Disk)) Disk { d := fine; change(&d); return d }
	for name, c := range map[string]struct {
		disk   Disk
		err    error
		change func(*config.Config)
		level  issue.Level
		want   string
	}{
		"healthy":        {disk: fine, level: Good, want: "/data has 50 GiB of free space"},
		"unreadable":     {err: errors.New("stat /data: input/output error"), level: Error, want: "stat /data: input/output error"},
		"a file":         {disk: with(func(d *Disk) { d.NotDir = true }), level: Error, want: "/data is not a directory"},
		"below a file":   {disk: with(func(d *Disk) { d.NotDir, d.Path = true, "/" }), level: Error, want: "cannot create /data: / is not a directory"},
		"read-only":      {disk: with(func(d *Disk) { d.ReadOnly = true }), level: Error, want: "/data is on a read-only file system"},
		"noexec":         {disk: with(func(d *Disk) { d.NoExec = true }), level: Error, want: "/data is on a file system that is mounted with noexec"},
		"full":           {disk: with(func(d *Disk) { d.Free = 199 << 20 }), level: Error, want: "/data does not have enough space: 199 MiB free, 200 MiB required"},
		"nearly full":    {disk: with(func(d *Disk) { d.Free = 201 << 20 }), level: Warning, want: "/data has only 201 MiB"},
		"no inodes":      {disk: with(func(d *Disk) { d.Inodes = 3 }), level: Error, want: "not have enough free inodes: 3"},
		"no inode limit": {disk: with(func(d *Disk) { d.Inodes, d.Limited = 0, false }), level: Good, want: "free space"},
		"nfs":            {disk: with(func(d *Disk) { d.Magic = unix.NFS_SUPER_MAGIC }), level: Error, want: "is on nfs, which overlayfs does not support: use a directory on a local disk, or --snapshotter=native"},
		"overlay":        {disk: with(func(d *Disk) { d.Magic = unix.OVERLAYFS_SUPER_MAGIC }), level: Error, want: "is on overlay"},
		"overlay, without overlayfs": {
			disk:   with(func(d *Disk) { d.Magic = unix.OVERLAYFS_SUPER_MAGIC }),
			change: func(c *config.Config) { c.Containerd.Snapshotter = config.SnapshotterNative }, level: Good, want: "free space",
		},
	} {
		cfg := config.Default()
		cfg.DataDir = "/data"
		if c.change != nil {
			c.change(&cfg)
		}
		found := checkDisk(cfg, c.disk, c.err)
		if got := texts(found, c.level); !strings.Contains(got, c.want) || got == "" {
			t.Errorf("%s: got %+v, want %s: %s", name, found, c.level, c.want)
		}
		if c.level != Error && texts(found, Error) != "" {
			t.Errorf("%s: got errors: %+v", name, found)
		}
	}
}

func TestAdviceForNodeThatHasRunKeepsItsSnapshotterAndData(t *testing.T) {
	t.Parallel()
	cfg := config.Default()
	cfg.DataDir = t.TempDir()
	last := cfg.Paths().LastConfig
	if err := errors.Join(os.MkdirAll(filepath.Dir(last), 0o700), os.WriteFile(last, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	for want, d := range map[string]Disk{
		"move the data directory to a local disk": {Free: 50 << 30, Magic: unix.OVERLAYFS_SUPER_MAGIC},
		"find out why with dmesg":                 {ReadOnly: true},
	} {
		found := checkDisk(cfg, d, nil)
		if got := found[len(found)-1]; !strings.HasPrefix(fixOf(got), want) || got.Command != "" {
			t.Errorf("got %+v, want the advice %q", got, want)
		}
	}
}

func TestOverlayTrialBlamesReadOnlyDisk(t *testing.T) {
	need.Privileges(t)
	t.Parallel()
	cfg := config.Config{DataDir: t.TempDir()}
	root := cfg.Paths().ContainerdRoot
	if err := os.MkdirAll(root, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := unix.Mount("tmpfs", root, "tmpfs", unix.MS_RDONLY, ""); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Unmount(root, unix.MNT_DETACH) })
	if got := tryOverlay(cfg); len(got) != 1 || fixOf(got[0]) != health.DiskReadOnly.Remedy() || got[0].Command != "" {
		t.Errorf("got %+v", got)
	}
}

func TestObserveDisk(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := filepath.Join(dir, "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]Disk{
		dir:                             {Path: dir},
		filepath.Join(dir, "a", "b"):    {Path: dir, Missing: true},
		file:                            {Path: file, NotDir: true},
		filepath.Join(file, "below"):    {Path: file, NotDir: true},
		filepath.Join(file, "be", "lo"): {Path: file, NotDir: true},
	} {
		got, err := observeDisk(path)
		if err != nil || got.Path != want.Path || got.NotDir != want.NotDir || want.Missing != got.Missing || got.Free == 0 || got.Magic == 0 {
			t.Errorf("%s: got %+v, %v; want %+v", path, got, err, want)
		}
	}
	if d, err := observeDisk("/proc/self"); err != nil || d.Magic != unix.PROC_SUPER_MAGIC {
		t.Errorf("got %+v, %v", d, err)
	}
}

func TestOnlyKnownMachineStartsWithLittleSpace(t *testing.T) {
	need.Privileges(t)
	t.Parallel()
	for _, c := range []struct {
		size             string
		wasReady, starts bool
	}{{"31m", true, true}, {"31m", false, false}, {"8m", true, true}} {
		cfg := config.Default()
		cfg.DataDir = t.TempDir()
		if err := unix.Mount("tmpfs", cfg.DataDir, "tmpfs", 0, "size="+c.size); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = unix.Unmount(cfg.DataDir, unix.MNT_DETACH) })
		if last := cfg.Paths().LastConfig; c.wasReady {
			if err := errors.Join(os.MkdirAll(filepath.Dir(last), 0o700), os.WriteFile(last, nil, 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		d, err := observeDisk(cfg.DataDir)
		r := Report{Findings: checkDisk(cfg, d, err)}.tolerateLowSpace(cfg)
		if starts := r.Err() == nil; starts != c.starts {
			t.Errorf("%+v: got %+v", c, r.Findings)
		}
	}
}
