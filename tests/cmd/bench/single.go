package main

import (
	"context"
	"fmt"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/website"
)

// SingleFigures are the results that matter on a cheap single node.
type SingleFigures struct {
	SlowWrites   float64 `json:"slowDiskWritesPerSecond,omitempty"`
	SlowP99      float64 `json:"slowDiskP99Milliseconds,omitempty"`
	IdleWritten  float64 `json:"idleMegabytesWrittenPerMinute,omitempty"`
	IdleRequests float64 `json:"idleWriteRequestsPerMinute,omitempty"`
	Shutdown     float64 `json:"shutdownSeconds,omitempty"`
	BootToSite   float64 `json:"bootToSiteSeconds,omitempty"`
}

func (f SingleFigures) table() string {
	return column("a single node with SQLite", []figure{
		{"disk with 100 write IOPS, 64 clients: API writes per s", "%.0f", f.SlowWrites},
		{"disk with 100 write IOPS, 64 clients: p99, ms", "%.0f", f.SlowP99},
		{"idle minute: written to the disk, MB", "%.2f", f.IdleWritten},
		{"idle minute: write requests to the disk", "%.0f", f.IdleRequests},
	})
}

// singleParts are the measurements for SingleFigures. Each has a new host.
var singleParts = map[string]struct {
	ownDisk bool
	measure func(*subject, context.Context, *SingleFigures) error
}{
	"slow-disk": {true, (*subject).measureSlowDisk},
	"disk-wear": {true, (*subject).measureDiskWear},
	"reboot":    {false, (*subject).measureReboots},
}

func (b *bench) measureSingle(ctx context.Context, name string, f *SingleFigures) error {
	part := singleParts[name]
	return b.on(ctx, hosts.Spec{Name: name, LoopDisk: part.ownDisk}, kelp{datastore: "sqlite"}, func(m *subject) error {
		if err := m.start(ctx, &Figures{}, m.settle/2); err != nil {
			return err
		}
		return part.measure(m, ctx, f)
	})
}

// serveSite deploys a site whose pods end at SIGTERM. It returns a check that the gateway serves it.
func (m *subject) serveSite(ctx context.Context, pods int) (responds func(context.Context) error, err error) {
	target := website.Target{Site: website.Site{Name: "site", Replicas: pods, NoPreStop: true}, Address: m.host.Address, Dial: m.lab.Dial}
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
	return responds, nil
}
