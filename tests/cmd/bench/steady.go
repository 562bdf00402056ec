package main

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// replacedPerSecond is the steady load: so many pods are deleted, and as many start.
const replacedPerSecond = 5

// SteadyFigures are the results under a load that leaves CPU time over.
type SteadyFigures struct {
	Shares
	ObjectP99 float64 `json:"apiOneObjectP99Milliseconds"`
	Address   float64 `json:"loadBalancerAddressSeconds"`
}

// measureSteady replaces pods at a fixed rate, and creates a Service meanwhile.
func (m *subject) measureSteady(ctx context.Context) (f SteadyFigures, err error) {
	pods := m.client.CoreV1().Pods("default")
	victims, err := pods.List(ctx, metav1.ListOptions{LabelSelector: appLabel, Limit: int64(m.idle.Seconds()) * replacedPerSecond})
	if err != nil {
		return f, fmt.Errorf("list pods: %w", err)
	}
	latenciesBefore, err := m.latencies(ctx)
	if err != nil {
		return f, err
	}
	before, err := m.spent(ctx)
	if err != nil {
		return f, err
	}
	load, inner := errgroup.WithContext(ctx)
	for i, pod := range victims.Items {
		// A slow request must not lower the rate.
		load.Go(func() error { return pods.Delete(inner, pod.Name, metav1.DeleteOptions{}) })
		if i == len(victims.Items)/2 {
			load.Go(func() (err error) {
				f.Address, err = m.measureAddress(inner, "steady", 8803)
				return err
			})
		}
		if pause(inner, time.Second/replacedPerSecond) != nil {
			break
		}
	}
	if err := load.Wait(); err != nil {
		return f, fmt.Errorf("replace pods: %w", err)
	}
	after, err := m.spent(ctx)
	if err != nil {
		return f, err
	}
	latenciesAfter, err := m.latencies(ctx)
	f.Shares, f.ObjectP99 = after.since(before), latenciesAfter.since(latenciesBefore).worst(oneObject)
	return f, err
}
