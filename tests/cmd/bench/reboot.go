package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

const (
	reboots    = 3
	rebootPods = 20
)

// measureReboots reboots a node with a site several times, and records the medians.
func (m *subject) measureReboots(ctx context.Context, f *SingleFigures) error {
	responds, err := m.serveSite(ctx, rebootPods)
	if err := errors.Join(err, m.systemctl(ctx, "enable", "--quiet", m.unit())); err != nil {
		return err
	}
	down, up := make([]float64, reboots), make([]float64, reboots)
	for i := range reboots {
		if err := errors.Join(hosts.Until(ctx, stepLimit, m.allPodsRun), pause(ctx, m.settle/4)); err != nil {
			return fmt.Errorf("wait for the pods: %w", err)
		}
		if down[i], up[i], err = m.reboot(ctx, responds); err != nil {
			return err
		}
		fmt.Fprintf(os.Stderr, "shutdown %.1f s, boot to site %.1f s\n", down[i], up[i])
	}
	slices.Sort(down)
	slices.Sort(up)
	f.Shutdown, f.BootToSite = down[reboots/2], up[reboots/2]
	return nil
}

// allPodsRun counts processes, because the status of pods can be from before the reboot.
func (m *subject) allPodsRun(ctx context.Context) error {
	_, err := m.host.Shell(ctx, fmt.Sprintf(`test "$(pgrep -cx web)" = %d`, rebootPods))
	return err
}

// reboot returns the seconds until the next boot begins, and from then until a site responds.
func (m *subject) reboot(ctx context.Context, responds func(context.Context) error) (down, up float64, err error) {
	// The host shares a file system with the machine, and would wait for the writes of other programs.
	if _, err := m.host.Shell(ctx, flushDisk); err != nil {
		return 0, 0, err
	}
	boots, began := m.host.Boots(), time.Now()
	if err := m.systemctl(ctx, "reboot", "--no-block"); err != nil {
		return 0, 0, err
	}
	if down, err = since(ctx, began, "the host boots", func(context.Context) error {
		if m.host.Boots() == boots {
			return errors.New("it is shutting down")
		}
		return nil
	}); err != nil {
		return 0, 0, err
	}
	up, err = since(ctx, time.Now(), "the site responds", responds)
	return down, up, errors.Join(err, m.host.AwaitBoot(ctx, boots))
}
