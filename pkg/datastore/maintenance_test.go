package datastore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/datastore/maintenance"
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
