package main

import (
	"context"
	"fmt"
	"os/exec"
	"runtime"
	"sync"
	"syscall"
	"time"
)

// IdleUsage is what the processes of an idle host use.
type IdleUsage struct {
	Daemons Usage `json:"daemons,omitzero"` // the process, or the separate processes
	Shims   Usage `json:"shims,omitzero"`   // containerd shims
	Pods    Usage `json:"pods,omitzero"`    // containers
}

func (u IdleUsage) all() Usage { return u.Daemons.plus(u.Shims).plus(u.Pods) }

func (u Usage) plus(other Usage) Usage {
	return Usage{
		Processes: u.Processes + other.Processes, PSS: u.PSS + other.PSS, Anonymous: u.Anonymous + other.Anonymous,
		CPU: u.CPU + other.CPU, WakeUps: u.WakeUps + other.WakeUps,
	}
}

// watchIdle returns the usage during the idle time.
func (m *subject) watchIdle(ctx context.Context) (u IdleUsage, err error) {
	before, err := m.processes(ctx)
	if err != nil {
		return u, err
	}
	began := time.Now()
	if err := pause(ctx, m.idle); err != nil {
		return u, err
	}
	after, err := m.processes(ctx)
	if err != nil {
		return u, err
	}
	u.Daemons, u.Shims, u.Pods = usage(before, after, time.Since(began).Seconds())
	return u, nil
}

// loopsPerCore leaves an idle server little more than the share of a core that it needs.
const loopsPerCore = 6

// measureBusy measures the memory of an idle server while other programs want all cores.
func (m *subject) measureBusy(ctx context.Context, f *Figures) error {
	if f.System != "kelp-sqlite" && f.System != releaseSystem {
		return nil
	}
	var loops sync.WaitGroup
	defer loops.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	for range loopsPerCore * runtime.NumCPU() {
		loop := exec.CommandContext(ctx, "sh", "-c", "while :; do :; done")
		loop.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // the kernel shares the cores among sessions
		if err := loop.Start(); err != nil {
			return fmt.Errorf("start a busy program: %w", err)
		}
		loops.Go(func() { _ = loop.Wait() }) // it is killed
	}
	u, err := m.watchIdle(ctx)
	f.BesideBusy = u.Daemons.Anonymous
	return err
}

// measurePods measures the start of 40 pods, and then the idle system with them.
func (m *subject) measurePods(ctx context.Context, f *Figures) error {
	err := m.startPods(ctx, f)
	if err != nil {
		return err
	}
	if f.System == crunSystem {
		return nil // it only runs while containers start or stop
	}
	if err := pause(ctx, m.settle/2); err != nil {
		return err
	}
	f.WithPods, err = m.watchIdle(ctx)
	return err
}
