package save

import (
	"context"
	"encoding/json"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/internal/records"
)

// objectsKey is the prefix of the keys of Snapshot objects.
const objectsKey = "/registry/kelp.io/snapshots/"

// earlierSnapshots returns the snapshots in a directory, and the dates of those that all servers have
// published. It leaves out what it cannot read, which is no reason to go without a new snapshot.
func earlierSnapshots(ctx context.Context, dir store.Dir, from records.Source, cluster string) []store.Entry {
	list, _ := dir.List()
	res, err := from.Get(ctx, objectsKey, clientv3.WithPrefix())
	if err != nil {
		return list
	}
	for _, kv := range res.Kvs {
		var o apis.Snapshot
		if json.Unmarshal(kv.Value, &o) == nil {
			list = append(list, store.Entry{Metadata: snapshotfile.Metadata{Cluster: cluster, Created: o.Spec.Created}})
		}
	}
	return list
}
