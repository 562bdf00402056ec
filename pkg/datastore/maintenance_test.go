package datastore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/datastore/maintenance"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// A full member raises an alarm and rejects writes. It accepts them again after objects were
// deleted.
func TestFullDatastoreRecovers(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.in.User = []string{fmt.Sprintf("quota-backend-bytes=%d", 96<<20)}
	d := newEtcd(m.in, m.paths)
	if err := d.WithClient(t.Context(), func(ctx context.Context, client *clientv3.Client) error {
		s := maintenance.New(maintenance.Options{Connect: d.Client, LocalURL: d.Endpoint().URLs[0], Dir: m.cfg.DataDir})
		ctx, stop := context.WithCancel(ctx)
		watching := make(chan error, 1)
		go func() { watching <- s.Watch(ctx) }()
		defer func() { stop(); <-watching }()
		if err := poll.Until(ctx, 20*time.Second, func(context.Context) error {
			if s.Usage().Quota == 0 {
				return errors.New("the quota is unknown")
			}
			return nil
		}); err != nil {
			return err
		}
		value := strings.Repeat("x", 1<<20)
		var full error
		for i := 0; full == nil && i < 200; i++ {
			_, full = client.Put(ctx, fmt.Sprintf("/fill/%d", i), value)
		}
		if full == nil {
			return errors.New("200 MB fit into 96")
		}
		if _, err := client.Delete(ctx, "/fill/", clientv3.WithPrefix()); err != nil {
			return fmt.Errorf("delete from a full datastore: %w", err)
		}
		if _, err := client.Put(ctx, "/after", "x"); err == nil {
			return errors.New("writes are accepted before the maintenance")
		}
		go func() { watching <- s.Maintain(ctx) }()
		err := poll.Until(ctx, 2*time.Minute, func(ctx context.Context) error {
			_, err := client.Put(ctx, "/after", "x")
			return err
		})
		stop()
		return errors.Join(err, <-watching)
	}); err != nil {
		t.Fatal(err)
	}
}

// A single member rejects writes when its disk is nearly full, because etcd exits when one of its
// own writes fails. Reads still work, Ready returns the reason, and writes are accepted again when
// there is free space.
func TestWritesStopBeforeDiskIsFull(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	d := newEtcd(m.in, m.paths)
	var free atomic.Int64
	free.Store(20 << 20)
	if err := d.WithClient(t.Context(), func(ctx context.Context, client *clientv3.Client) error {
		if _, err := client.Put(ctx, "/before", "x"); err != nil {
			return err
		}
		s := maintenance.New(maintenance.Options{Connect: d.Client, LocalURL: d.Endpoint().URLs[0], Etcd: true, Dir: m.cfg.DataDir,
			DiskUsage: func(string) (disk.Space, error) { return disk.Space{Free: free.Load(), Total: 100 << 30}, nil }})
		ctx, stop := context.WithCancel(ctx)
		running := make(chan error, 3)
		go func() { running <- s.Watch(ctx) }()
		err := poll.Until(ctx, 20*time.Second, func(ctx context.Context) error {
			_, put := client.Put(ctx, "/during", "x")
			if ready := s.Ready(ctx); put == nil || ready == nil || !strings.Contains(ready.Error(), "datastore is read-only: only") {
				return fmt.Errorf("write: %v, ready: %v", put, ready)
			}
			return nil
		})
		if res, getting := client.Get(ctx, "/before"); getting != nil || len(res.Kvs) != 1 {
			err = errors.Join(err, fmt.Errorf("read: %+v, %w", res, getting))
		}
		// Other servers see the alarm, and do not raise it again.
		other := maintenance.New(maintenance.Options{Connect: d.Client, LocalURL: d.Endpoint().URLs[0], Etcd: true})
		go func() { running <- other.Watch(ctx) }()
		err = errors.Join(err, poll.Until(ctx, 20*time.Second, func(context.Context) error {
			if !other.Usage().Alarm {
				return errors.New("the alarm is not visible")
			}
			return nil
		}))
		free.Store(50 << 30)
		go func() { running <- s.Maintain(ctx) }()
		err = errors.Join(err, poll.Until(ctx, time.Minute, func(ctx context.Context) error {
			_, err := client.Put(ctx, "/after", "x")
			return err
		}))
		stop()
		return errors.Join(err, <-running, <-running, <-running)
	}); err != nil {
		t.Fatal(err)
	}
}
