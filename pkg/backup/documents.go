package backup

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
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
func clusterSettings(ctx context.Context, from records.Source, cfg config.Config) (map[string][]string, error) {
	settings := cfg.ClusterSettings()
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

// addMachine adds the machine of a key to a list, if the key has one that belongs to the cluster.
func addMachine(list []registry.Machine, kv *mvccpb.KeyValue) []registry.Machine {
	if strings.HasPrefix(string(kv.Key), machinesKey) {
		if m, err := decodeDocument[registry.Machine](kv); err == nil && m.State == registry.Joined {
			return append(list, m)
		}
	}
	return list
}

// machinesOf returns the machines of the cluster in a datastore.
func machinesOf(ctx context.Context, from records.Source) (list []registry.Machine, err error) {
	res, err := from.Get(ctx, machinesKey, clientv3.WithPrefix())
	if err != nil {
		return nil, fmt.Errorf("list machines: %w", err)
	}
	for _, kv := range res.Kvs {
		list = addMachine(list, kv)
	}
	return list, nil
}

// machinesIn returns the machines of the cluster in a snapshot. Format 1 has none.
func machinesIn(s *snapshotfile.Snapshot) (list []registry.Machine, err error) {
	for kv, err := range s.Keys() {
		if err != nil {
			return nil, err
		}
		list = addMachine(list, kv)
	}
	return list, nil
}

// imagesIn returns the names of the imported images in a snapshot.
func imagesIn(s *snapshotfile.Snapshot) (names []string, err error) {
	for kv, err := range s.Keys() {
		if err != nil {
			return nil, err
		}
		if string(kv.Key) != imagesKey {
			continue
		}
		catalog, _ := decodeDocument[imagestore.Catalog](kv) // a damaged one must not prevent a restore
		for _, image := range catalog.Images {
			names = append(names, image.Name)
		}
	}
	return names, nil
}
