package main

import (
	"context"
	"fmt"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// IdleUsage is what the processes of an idle host use.
type IdleUsage struct {
	Daemons Usage `json:"daemons,omitzero"` // the processes of kelp's unit, without the shims
	Shims   Usage `json:"shims,omitzero"`   // containerd shims
	Pods    Usage `json:"pods,omitzero"`    // containers
}

func (u IdleUsage) all() Usage { return u.Daemons.plus(u.Shims).plus(u.Pods) }

func (u Usage) plus(other Usage) Usage {
	return Usage{Processes: u.Processes + other.Processes, Anonymous: u.Anonymous + other.Anonymous, CPU: u.CPU + other.CPU}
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

// measureIdle returns the usage of kelp during the idle time, and its writes to the datastore per second.
func (m *subject) measureIdle(ctx context.Context) (daemon Usage, writes float64, err error) {
	revision, err := m.revision(ctx)
	if err != nil {
		return daemon, 0, err
	}
	began := time.Now()
	used, err := m.watchIdle(ctx)
	if err != nil {
		return daemon, 0, err
	}
	took := time.Since(began).Seconds()
	later, err := m.revision(ctx)
	return used.Daemons, float64(later-revision) / took, err
}

// revision returns the revision of the datastore, which each write increments.
func (m *subject) revision(ctx context.Context) (int64, error) {
	list, err := m.client.CoreV1().Namespaces().List(ctx, metav1.ListOptions{Limit: 1})
	if err != nil {
		return 0, fmt.Errorf("read revision of the datastore: %w", err)
	}
	revision, err := strconv.ParseInt(list.ResourceVersion, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("parse revision of the datastore: %w", err)
	}
	return revision, nil
}
