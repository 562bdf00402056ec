package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

const (
	webImage = "example.test/web:1"
	// stepLimit bounds each wait.
	stepLimit = 5 * time.Minute
	flushDisk = "sync -f /var/lib/kelp"
)

// bench contains the settings of all measurements.
type bench struct {
	lab     *hosts.Lab
	kelp    string // the binary under test
	archive string // the image of the test application
	settle  time.Duration
	idle    time.Duration
}

func openBench(ctx context.Context, quick bool) (*bench, error) {
	binary, err := hosts.Binary()
	if err != nil {
		return nil, err
	}
	image, err := hosts.WebImage(ctx)
	if err != nil {
		return nil, err
	}
	l, err := hosts.Open(ctx, hosts.Options{})
	if err != nil {
		return nil, err
	}
	b := &bench{lab: l, archive: filepath.Join(l.Dir, "web.tar"), settle: time.Minute, idle: time.Minute}
	if quick {
		b.settle, b.idle = 6*time.Second, 6*time.Second
	}
	if b.kelp, err = l.Share(binary); err == nil {
		err = hosts.WriteArchive(b.archive, webImage, image)
	}
	if err != nil {
		return nil, errors.Join(err, l.Close(ctx))
	}
	return b, nil
}

// withRelease returns a copy that uses the binary of an earlier release.
func (b *bench) withRelease(ctx context.Context, commit string) (*bench, error) {
	build := exec.CommandContext(ctx, "scripts/release", commit)
	build.Stderr = os.Stderr
	dir, err := build.Output()
	if err != nil {
		return nil, fmt.Errorf("build release %s: %w", commit, err)
	}
	earlier := *b
	earlier.kelp = filepath.Join(strings.TrimSpace(string(dir)), "bin", "kelp")
	return &earlier, nil
}

// on boots a host, installs a server with a configuration in YAML, and calls do, which starts the server.
// Then it stops the host. After an error it prints the state of the server.
func (b *bench) on(ctx context.Context, spec hosts.Spec, config string, do func(*subject) error) (err error) {
	spec.Bind = map[string]string{hosts.KelpPath: b.kelp}
	h, err := b.lab.Boot(ctx, spec)
	if err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stepLimit) // volumes leave many files
		defer cancel()
		if err != nil && !errors.Is(err, context.Canceled) {
			h.Dump(ctx, os.Stderr)
			out, _ := h.Run(ctx, "journalctl", "--quiet", "--lines=20", "--no-pager", "--unit=kwok") // the first error matters more
			fmt.Fprint(os.Stderr, out)
		}
		err = errors.Join(err, h.Stop(ctx))
	}()
	if err := h.CopyIn(ctx, b.archive, "/var/lib/kelp/images/web.tar"); err != nil {
		return err
	}
	if err := h.InstallKelp(ctx, "server", config); err != nil {
		return err
	}
	return do(&subject{bench: b, host: h})
}

// stopHosts stops all hosts, and prints their states first if there is an error.
func (b *bench) stopHosts(ctx context.Context, err error) error {
	for _, h := range b.lab.Hosts() {
		if err != nil {
			h.Dump(ctx, os.Stderr)
		}
		err = errors.Join(err, h.Stop(ctx))
	}
	return err
}

// since waits for a condition and returns the seconds since a time.
func since(ctx context.Context, began time.Time, what string, try func(context.Context) error) (float64, error) {
	if err := hosts.Poll(ctx, stepLimit, try); err != nil {
		return 0, fmt.Errorf("wait until %s: %w", what, err)
	}
	return time.Since(began).Seconds(), nil
}

// pause waits for a fixed time, for measurements of an idle system.
func pause(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
