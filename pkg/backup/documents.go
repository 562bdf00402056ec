package backup

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/internal/records"
)

// The keys of documents of the cluster state. A state.Store cannot read them from a snapshot, or
// without a quorum.
const (
	settingsKey = "/kelp/settings"
	machinesKey = "/kelp/machines/"
	imagesKey   = "/kelp/images"
)

func decodeDocument[T any](kv *mvccpb.KeyValue) (T, error) {
	var doc struct{ Content T }
	if err := json.Unmarshal(kv.Value, &doc); err != nil {
		return doc.Content, fmt.Errorf("decode cluster state %s: %w", kv.Key, err)
	}
	return doc.Content, nil
}

// clusterSettings returns the settings with which the cluster runs. The configuration of a command
// can differ: it has the command's flags, and not those of the service.
func clusterSettings(ctx context.Context, from records.Source, configured map[string][]string) (map[string][]string, error) {
	settings := maps.Clone(configured)
	res, err := from.Get(ctx, settingsKey)
	if err != nil {
		return nil, fmt.Errorf("read the cluster's settings: %w", err)
	}
	for _, kv := range res.Kvs {
		// A damaged document must not prevent snapshots.
		if stored, err := decodeDocument[map[string][]string](kv); err == nil {
			maps.Copy(settings, stored)
		}
	}
	return settings, nil
}

// machinesOf returns the machines of the cluster in a datastore.
func machinesOf(ctx context.Context, from records.Source) (list []registry.Machine, err error) {
	res, err := from.Get(ctx, machinesKey, clientv3.WithPrefix())
	if err != nil {
		return nil, fmt.Errorf("list machines: %w", err)
	}
	for _, kv := range res.Kvs {
		m, err := decodeDocument[registry.Machine](kv)
		if err == nil && m.State == registry.Joined {
			list = append(list, m)
		}
	}
	return list, nil
}
