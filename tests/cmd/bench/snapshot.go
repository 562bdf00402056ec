package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// The datastore is filled with 100 MB of random data.
const (
	fillObjects = 250
	fillBytes   = 400_000
)

// rounds is how often writes are measured without and with snapshots, in turns. The results of a
// single round vary too much.
const rounds = 3

// snapshot measures API writes with 100 MB in the datastore, without and with concurrent snapshots.
func (m *subject) snapshot(ctx context.Context, f *Figures) error {
	if m.system.units()[0] != "kelp" {
		return nil // the separate processes have no snapshots
	}
	filling, inner := errgroup.WithContext(ctx)
	filling.SetLimit(4)
	for i := range fillObjects {
		filling.Go(func() error {
			content := make([]byte, fillBytes)
			_, _ = rand.Read(content) // cannot fail
			_, err := m.client.CoreV1().ConfigMaps("default").Create(inner, &corev1.ConfigMap{
				ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprintf("fill-%d", i)}, BinaryData: map[string][]byte{"content": content},
			}, metav1.CreateOptions{})
			return err
		})
	}
	if err := filling.Wait(); err != nil {
		return fmt.Errorf("fill datastore: %w", err)
	}
	var quiet, busy []time.Duration
	var snapshots []float64
	for round := range rounds {
		took, err := m.write(ctx, fmt.Sprintf("quiet-%d", round))
		if err != nil {
			return err
		}
		quiet = append(quiet, took...)
		took, taken, err := m.writeWithSnapshots(ctx, fmt.Sprintf("busy-%d", round))
		if err != nil {
			return err
		}
		busy, snapshots = append(busy, took...), append(snapshots, taken...)
	}
	slices.Sort(snapshots)
	f.Snapshot = snapshots[len(snapshots)/2]
	f.FilledP99, f.SnapshotP99 = percentile(quiet, 99), percentile(busy, 99)
	return nil
}

// writeWithSnapshots is like write, and saves snapshots meanwhile, at least one. It also returns
// how many seconds each snapshot took.
func (m *subject) writeWithSnapshots(ctx context.Context, prefix string) (took []time.Duration, taken []float64, err error) {
	enough := make(chan struct{})
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error {
		for {
			began := time.Now()
			if _, err := m.host.Run(ctx, hosts.KelpPath, "snapshot", "save"); err != nil {
				return err
			}
			taken = append(taken, time.Since(began).Seconds())
			select {
			case <-enough:
				return nil
			default:
			}
		}
	})
	group.Go(func() (err error) {
		defer close(enough)
		took, err = m.write(ctx, prefix)
		return err
	})
	err = group.Wait()
	return took, taken, err
}
