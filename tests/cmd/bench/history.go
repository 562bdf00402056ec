package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/website"
)

// ownLogsOnly keeps a test host from logging the kernel messages of the machine and of all other hosts.
const ownLogsOnly = `printf '[Journal]\nReadKMsg=no\n' >/etc/systemd/journald.conf.d/bench.conf; systemctl restart systemd-journald`

// HistoryFigures are the differences between a server with the history and one without.
type HistoryFigures struct {
	CPU     float64 `json:"cpuPercentOfOneCore"`
	Memory  float64 `json:"anonymousMegabytes"`
	Written float64 `json:"megabytesWrittenPerHour"`
}

// history measures and prints what the history costs a server with 20 sites and 40 pods.
func (b *bench) history(ctx context.Context, report *Report) error {
	var with, without HistoryFigures
	both, running := errgroup.WithContext(ctx) // side by side, so that the noise of the machine meets both
	for disabled, f := range map[bool]*HistoryFigures{false: &with, true: &without} {
		spec := hosts.Spec{Name: fmt.Sprint("record-", !disabled), LoopDisk: true}
		both.Go(func() error {
			return b.on(running, spec, "", func(m *subject) error { return m.measureHistory(running, disabled, f) })
		})
	}
	if err := both.Wait(); err != nil {
		return err
	}
	report.History = &HistoryFigures{CPU: with.CPU - without.CPU, Memory: with.Memory - without.Memory, Written: with.Written - without.Written}
	return report.publish("history", column("more than with history.disable", []figure{
		{"20 sites and 40 pods: CPU, % of a core (target: 0.5)", "%.2f", report.History.CPU},
		{"20 sites and 40 pods: anonymous memory, MB (target: 10)", "%.1f", report.History.Memory},
		{"idle hour: written to the disk, MB (target: 5)", "%.1f", report.History.Written},
	}))
}

func (m *subject) measureHistory(ctx context.Context, disabled bool, f *HistoryFigures) error {
	setting := fmt.Sprintf("mkdir -p /etc/kelp/config.yaml.d; echo 'history: {disable: %v}' >/etc/kelp/config.yaml.d/history.yaml; ", disabled)
	if _, err := m.host.Shell(ctx, setting+ownLogsOnly); err != nil {
		return err
	}
	if err := m.start(ctx, m.settle/2); err != nil {
		return err
	}
	var list []website.Site
	for i := range 20 {
		list = append(list, website.Site{Name: fmt.Sprint("site-", i), Replicas: 2, NoPreStop: true})
	}
	if err := deploySites(ctx, m.host, list...); err != nil {
		return err
	}
	if err := pause(ctx, 2*m.settle); err != nil {
		return err
	}
	before, err := m.flushedBytes(ctx)
	if err != nil {
		return err
	}
	began := time.Now()
	const rounds = 10
	for range rounds {
		u, err := m.watchIdle(ctx)
		if err != nil {
			return err
		}
		fmt.Fprintf(os.Stderr, "%s: %.2f %% of a core, %.0f MB\n", m.host.Name, u.all().CPU, u.all().Anonymous)
		f.CPU += u.all().CPU / rounds
		f.Memory += u.all().Anonymous / rounds
	}
	after, err := m.flushedBytes(ctx)
	f.Written = float64(after-before) / 1e6 / time.Since(began).Hours()
	return err
}

// flushedBytes returns all that the host has written to its disk.
func (m *subject) flushedBytes(ctx context.Context) (int64, error) {
	if _, err := m.host.Shell(ctx, flushDisk); err != nil {
		return 0, err
	}
	return m.host.Written(ctx)
}
