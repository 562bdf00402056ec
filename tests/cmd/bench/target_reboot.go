package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/website"
)

const rebootPods = 20

// readReboot measures the first start of a server, and then its reboot with a site.
func (m *subject) readReboot(ctx context.Context) ([]reading, error) {
	if err := m.start(ctx, 0); err != nil {
		return nil, err
	}
	responds, err := m.prepareReboot(ctx)
	if err != nil {
		return nil, err
	}
	if err := m.checkRuntime(ctx, rebootPods); err != nil {
		return nil, err
	}
	if err := pause(ctx, m.settle/12); err != nil {
		return nil, err
	}
	down, up, err := m.reboot(ctx, responds)
	if err != nil {
		return nil, err
	}
	rest, err := since(ctx, time.Now(), "all pods run", m.allPodsRun)
	if err != nil {
		return nil, err
	}
	return []reading{
		{"first start to node Ready, s", m.firstStart.nodeReady},
		{"first start to first pod, s", m.firstStart.firstPod},
		{"first start to CoreDNS, s", m.firstStart.packagedReady},
		{"shutdown with 20 pods, s", down},
		{"boot to site with 20 pods, s", up},
		{"boot until all 20 pods run, s", up + rest},
	}, m.checkRuntime(ctx, rebootPods)
}

// prepareReboot enables the unit, and deploys a site whose pods end at SIGTERM. It returns a check that the
// gateway serves the site.
func (m *subject) prepareReboot(ctx context.Context) (responds func(context.Context) error, err error) {
	if _, err := m.host.Run(ctx, hosts.KelpPath, "status", "--wait"); err != nil {
		return nil, err
	}
	if err := m.systemctl(ctx, "enable", "--quiet", "kelp"); err != nil {
		return nil, err
	}
	target := website.Target{Site: website.Site{Name: "site", Replicas: rebootPods, NoPreStop: true}, Address: m.host.Address, Dial: m.lab.Dial}
	if err := deploySites(ctx, m.host, target.Site); err != nil {
		return nil, err
	}
	responds = func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 500*time.Millisecond) // a lost packet must not delay the next attempt
		defer cancel()
		_, err := target.Get(ctx)
		return err
	}
	if err := hosts.Until(ctx, stepLimit, responds); err != nil {
		return nil, fmt.Errorf("wait for the site: %w", err)
	}
	if err := hosts.Until(ctx, stepLimit, m.allPodsRun); err != nil {
		return nil, fmt.Errorf("wait for the pods: %w", err)
	}
	return responds, nil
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
