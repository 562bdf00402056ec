package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

const (
	slowIOPS    = 100
	slowClients = 64
)

// measureSlowDisk creates ConfigMaps as fast as possible on a disk like an SD card.
func (m *subject) measureSlowDisk(ctx context.Context, f *SingleFigures) error {
	if err := m.slowDown(ctx); err != nil {
		return err
	}
	took, data := make([][]time.Duration, slowClients), map[string]string{"payload": strings.Repeat("x", 512)}
	clients, inner := errgroup.WithContext(ctx)
	began := time.Now()
	for i := range took {
		clients.Go(func() error {
			for time.Since(began) < m.idle/2 {
				object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprintf("slow-%d-%d", i, len(took[i]))}, Data: data}
				sent := time.Now()
				if _, err := m.client.CoreV1().ConfigMaps("default").Create(inner, object, metav1.CreateOptions{}); err != nil {
					return fmt.Errorf("create ConfigMap: %w", err)
				}
				took[i] = append(took[i], time.Since(sent))
			}
			return nil
		})
	}
	if err := clients.Wait(); err != nil {
		return err
	}
	all := slices.Concat(took...)
	f.SlowWrites, f.SlowP99 = float64(len(all))/time.Since(began).Seconds(), percentile(all, 99)
	return m.host.LimitWrites(ctx, 0)
}

// slowDown limits the disk, and checks that the limit applies.
func (m *subject) slowDown(ctx context.Context) error {
	if _, err := m.host.Shell(ctx, flushDisk); err != nil {
		return err
	}
	if err := m.host.LimitWrites(ctx, slowIOPS); err != nil {
		return err
	}
	began := time.Now()
	if _, err := m.host.Shell(ctx, fmt.Sprint("dd if=/dev/zero of=/var/lib/kelp/probe oflag=direct bs=4k count=", 3*slowIOPS)); err != nil {
		return err
	}
	if time.Since(began) < 2*time.Second {
		return errors.New("the limit of the disk has no effect")
	}
	return nil
}

const (
	flushDisk = "sync -f /var/lib/kelp"
	// A test host would also log the kernel messages of the machine and of all other hosts.
	ownLogsOnly = `printf '[Journal]\nReadKMsg=no\n' >/etc/systemd/journald.conf.d/bench.conf; systemctl restart systemd-journald`
)

// measureDiskWear counts what a host with an idle site writes, including its logs.
func (m *subject) measureDiskWear(ctx context.Context, f *SingleFigures) error {
	if _, err := m.host.Shell(ctx, ownLogsOnly); err != nil {
		return err
	}
	if _, err := m.serveSite(ctx, 5); err != nil {
		return err
	}
	if quick := m.idle < time.Minute; !quick {
		if err := m.awaitCompaction(ctx); err != nil {
			return err
		}
	}
	period := 5 * m.idle // that of the datastore's compaction
	var bytes, requests [2]int64
	for i, wait := range []time.Duration{m.settle, period} {
		if err := pause(ctx, wait); err != nil {
			return err
		}
		_, err := m.host.Shell(ctx, flushDisk)
		if err != nil {
			return err
		}
		if bytes[i], requests[i], err = m.host.Written(ctx); err != nil {
			return err
		}
	}
	f.IdleWritten, f.IdleRequests = float64(bytes[1]-bytes[0])/1e6/period.Minutes(), float64(requests[1]-requests[0])/period.Minutes()
	return nil
}

// awaitCompaction makes a new cluster write like an old one. kine keeps 1,000 revisions, so it neither
// compacts a quiet cluster nor merges its log in the first hour.
func (m *subject) awaitCompaction(ctx context.Context) error {
	const revisions = 1100
	maps := m.client.CoreV1().ConfigMaps("default")
	object, err := maps.Create(ctx, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "history"}}, metav1.CreateOptions{})
	if err != nil {
		return fmt.Errorf("create ConfigMap: %w", err)
	}
	first := metav1.ListOptions{ResourceVersion: object.ResourceVersion, ResourceVersionMatch: metav1.ResourceVersionMatchExact}
	for i := range revisions {
		object.Data = map[string]string{"count": fmt.Sprint(i)}
		if object, err = maps.Update(ctx, object, metav1.UpdateOptions{}); err != nil {
			return fmt.Errorf("update ConfigMap: %w", err)
		}
	}
	return hosts.Until(ctx, 3*stepLimit, func(ctx context.Context) error {
		_, err := maps.List(ctx, first)
		if apierrors.IsResourceExpired(err) {
			return nil
		}
		return errors.Join(errors.New("the datastore was not compacted"), err)
	})
}
