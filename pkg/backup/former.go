package backup

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
)

// BeforeAgent is the reason of the snapshots that a server saves before it becomes an agent.
const BeforeAgent = "before-agent"

// SaveFormerServer saves a pinned snapshot of one of the datastore.Dirs of a server that has left its
// cluster, and returns its path. That is "" if the server never received the cluster's data.
func SaveFormerServer(ctx context.Context, cfg config.Config, dir string) (file string, err error) {
	r := Request{Name: BeforeAgent, Reason: BeforeAgent, Pinned: true, Dir: Dir(cfg.SnapshotDir()), stopped: true, started: time.Now()}
	if strings.Contains(filepath.Base(dir), ".") { // a backup directory
		r.Name += "-" + strings.ToLower(strings.ReplaceAll(filepath.Base(dir), ".", "-"))
	}
	err = datastore.ReadDir(ctx, cfg, dir, func(ctx context.Context, ds *datastore.Datastore, client *clientv3.Client) error {
		found, err := client.Get(ctx, clusterKey)
		if err != nil {
			return fmt.Errorf("read cluster ID: %w", err)
		}
		if len(found.Kvs) == 0 {
			return nil
		}
		e, err := save(ctx, cfg, ds, client, r)
		file = e.Location
		return err
	})
	return file, err
}
