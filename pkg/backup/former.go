package backup

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/datastore"
)

// SaveFormerServer saves a pinned snapshot of one of the datastore.Dirs of a server that has left its
// cluster, and returns its path. That is "" if the server never received the cluster's data.
func SaveFormerServer(ctx context.Context, from Source, dir string) (file string, err error) {
	r := Pinned(BeforeAgent)
	r.stopped, r.started = true, time.Now()
	if strings.Contains(filepath.Base(dir), ".") { // a backup directory
		r.Name += "-" + strings.ToLower(strings.ReplaceAll(filepath.Base(dir), ".", "-"))
	}
	err = from.Datastore.ReadStopped(ctx, dir, func(ctx context.Context, ds *datastore.Datastore, client *clientv3.Client) error {
		found, err := client.Get(ctx, clusterKey)
		if err != nil {
			return fmt.Errorf("read cluster ID: %w", err)
		}
		if len(found.Kvs) == 0 {
			return nil
		}
		e, err := save(ctx, from, ds, client, r)
		file = e.Location
		return err
	})
	return file, err
}

// SaveOffline saves a pinned snapshot of the data on the disk of a stopped server. It returns an
// empty Entry if there is no data.
func SaveOffline(ctx context.Context, from Source, reason string) (e Entry, err error) {
	if !from.Datastore.HasData() {
		return Entry{}, nil
	}
	err = from.Datastore.ReadStopped(ctx, "", func(ctx context.Context, ds *datastore.Datastore, client *clientv3.Client) error {
		r := Pinned(reason)
		r.stopped, r.started = true, time.Now()
		e, err = save(ctx, from, ds, client, r)
		return err
	})
	return e, err
}
