package payload

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/node/payload/bundle"
)

//go:embed embedded
var embedded embed.FS

// runtimeSet is the name of the programs that each start unpacks.
const runtimeSet = "runtime"

// versionsDir is the directory below Dirs.Bin that contains the programs.
const versionsDir = ".versions"

// Dirs are the directories with links to the programs.
type Dirs struct {
	Bin    string // runc, containerd-shim-runc-v2
	CNIBin string // CNI plugins
}

// Unpack unpacks runc, containerd's shim and the CNI plugins, if they are missing or have
// changed. Several processes may call it at the same time.
func Unpack(ctx context.Context, dirs Dirs) error {
	src, err := fs.Sub(embedded, "embedded")
	if err != nil {
		return fmt.Errorf("open embedded programs: %w", err)
	}
	return explainMissing(unpack(ctx, src, runtimeSet, dirs))
}

// explainMissing adds the remedy, if the error is about a binary without its programs.
func explainMissing(err error) error {
	if errors.Is(err, bundle.ErrMissing) {
		return fmt.Errorf("%w: run make build instead of go build", err)
	}
	return err
}

func unpack(ctx context.Context, src fs.FS, name string, dirs Dirs) error {
	set, err := bundle.Read(src, name)
	if err != nil {
		return err
	}
	if dirs, err = dirs.prepare(); err != nil {
		return err
	}
	v := versionIn(dirs.Bin, set)
	return v.install(ctx, src, func() error { return v.link(dirs) })
}

// versionIn returns the place of a set below Dirs.Bin.
func versionIn(bin string, set bundle.Set) version {
	versions := filepath.Join(bin, versionsDir)
	return version{set: set, parent: versions, dir: filepath.Join(versions, set.Name+"-"+set.Version())}
}

// install unpacks the programs that are missing or corrupt, calls link, and then removes other versions.
func (v version) install(ctx context.Context, src fs.FS, link func() error) error {
	started := time.Now()
	if err := atomicfile.MkdirAll(v.parent, 0o755); err != nil {
		return fmt.Errorf("create directory for helper programs: %w", err)
	}
	unlock, err := lock(ctx, filepath.Join(v.parent, ".lock"))
	if err != nil {
		return err
	}
	defer unlock()

	written, err := v.ensure(ctx, src)
	if err != nil {
		return fmt.Errorf("unpack helper programs into %s: %w", v.dir, err)
	}
	if err := link(); err != nil {
		return fmt.Errorf("link helper program: %w", err)
	}
	if written > 0 {
		log.G(ctx).WithField("path", v.dir).WithField("duration", time.Since(started).Round(time.Millisecond)).Info("unpacked helper programs")
	}
	removeUnused(ctx, v.parent, v.set.Name, v.dir)
	return nil
}

// prepare creates the directories and returns their absolute paths. Links with relative targets
// break if a parent directory is a link.
func (d Dirs) prepare() (Dirs, error) {
	var err error
	if d.Bin, err = filepath.Abs(d.Bin); err != nil {
		return d, fmt.Errorf("resolve directory for helper programs: %w", err)
	}
	if d.CNIBin, err = filepath.Abs(d.CNIBin); err != nil {
		return d, fmt.Errorf("resolve directory for CNI plugins: %w", err)
	}
	for _, dir := range []string{d.Bin, d.CNIBin} {
		if err := atomicfile.MkdirAll(dir, 0o755); err != nil {
			return d, fmt.Errorf("create directory for helper programs: %w", err)
		}
	}
	return d, nil
}

// link returns the path of the link to a program.
func (d Dirs) link(name string) string {
	if plugin, ok := strings.CutPrefix(name, "cni/"); ok {
		return filepath.Join(d.CNIBin, plugin)
	}
	return filepath.Join(d.Bin, name)
}

// link creates or updates the links to all programs, by all of their names.
func (v version) link(dirs Dirs) error {
	for _, f := range v.set.Files {
		if err := replaceLink(dirs.link(f.Name), v.path(f.Name)); err != nil {
			return err
		}
	}
	for name, program := range v.set.Links {
		if err := replaceLink(dirs.link(name), v.path(program)); err != nil {
			return err
		}
	}
	return nil
}

// replaceLink atomically replaces path by a link to target. The path may be a file that the
// installer of another CNI plugin has written.
func replaceLink(path, target string) error {
	if old, err := os.Readlink(path); err == nil && old == target {
		return nil
	}
	tmp := path + ".new"
	if err := atomicfile.Remove(tmp); err != nil {
		return err
	}
	if err := os.Symlink(target, tmp); err != nil {
		return err
	}
	if err := os.Rename(tmp, path); err != nil {
		return err
	}
	// The version to which the link pointed is removed next.
	return atomicfile.SyncDir(filepath.Dir(path))
}
