package payload

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/containerd/log"
	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/node/payload/bundle"
)

// resticSet is the name of restic and the files that it needs. scripts/restic names them.
const resticSet = "restic"

// The files of resticSet. Debian's restic needs glibc, which the host may lack, so glibc's loader starts it.
const (
	resticLoader  = "restic"
	resticLibc    = "libc.so.6"
	resticProgram = "restic.elf"
)

// Restic returns the command that starts the embedded restic, and a function to call when that has
// ended. It unpacks restic below bin if it is missing or corrupt. If that disk is full or read-only,
// restic runs from memory, because the volumes of such a machine need their backup most. Several
// processes may call it at the same time.
func Restic(ctx context.Context, bin string) (command []string, release func(), err error) {
	src, err := fs.Sub(embedded, "embedded")
	if err != nil {
		return nil, nil, fmt.Errorf("open embedded programs: %w", err)
	}
	return restic(ctx, src, bin)
}

func restic(ctx context.Context, src fs.FS, bin string) (command []string, release func(), err error) {
	set, err := bundle.Read(src, resticSet)
	if err != nil {
		return nil, nil, explainMissing(err)
	}
	v, diskErr := unpackRestic(ctx, src, set, bin)
	if diskErr == nil {
		return resticCommand(v.path), func() {}, nil
	}
	if ctx.Err() != nil {
		return nil, nil, diskErr
	}
	files, err := load(src, set)
	if err != nil {
		return nil, nil, errors.Join(diskErr, fmt.Errorf("load restic into memory: %w", err))
	}
	log.G(ctx).WithError(diskErr).Warn("failed to unpack restic; running it from memory")
	return resticCommand(files.path), files.close, nil
}

// unpackRestic creates no link in bin, where a user may keep another restic.
func unpackRestic(ctx context.Context, src fs.FS, set bundle.Set, bin string) (version, error) {
	bin, err := filepath.Abs(bin) // restic runs in another directory
	if err != nil {
		return version{}, fmt.Errorf("resolve directory for helper programs: %w", err)
	}
	v := versionIn(bin, set)
	if err := v.install(ctx, src, func() error { return nil }); err != nil {
		return version{}, err
	}
	if err := unix.Access(v.path(resticLoader), unix.X_OK); err != nil { // as after a remount with noexec
		return version{}, fmt.Errorf("run %s: %w", v.path(resticLoader), err)
	}
	return v, nil
}

// resticCommand returns the command for the files at these paths. With its only library preloaded, the
// loader searches no directory of the host.
func resticCommand(path func(name string) string) []string {
	return []string{path(resticLoader), "--preload", path(resticLibc), path(resticProgram)}
}
