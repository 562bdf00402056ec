package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/host/fencing"
)

// Datastore is the datastore of a server. It hides the configuration that package datastore needs.
type Datastore struct{ cfg config.Config }

// DatastoreOf returns the datastore of a server.
func DatastoreOf(cfg config.Config) Datastore { return Datastore{cfg} }

// Reader reads a datastore that was started for it.
type Reader = func(context.Context, *datastore.Datastore, *clientv3.Client) error

// Kind is datastore.Kind.
func (d Datastore) Kind() config.DatastoreKind { return datastore.Kind(d.cfg) }

// HasData is datastore.HasData.
func (d Datastore) HasData() bool { return datastore.HasData(d.cfg) }

// Live returns the running datastore.
func (d Datastore) Live() *datastore.Datastore { return datastore.New(d.cfg) }

// Etcd is like Live, with the client certificate for etcd even if this server uses SQLite.
func (d Datastore) Etcd() *datastore.Datastore {
	d.cfg.Datastore.Kind = config.DatastoreEtcd
	return d.Live()
}

// State returns the cluster state of a running server. The caller must close it.
func (d Datastore) State() *state.Store { return state.Open(d.cfg) }

// ReadStopped reads one of the datastore.Dirs of a stopped server, or its current data if dir is "".
func (d Datastore) ReadStopped(ctx context.Context, dir string, read Reader) error {
	if dir == "" {
		return datastore.ReadOffline(ctx, d.cfg, read)
	}
	return datastore.ReadDir(ctx, d.cfg, dir, read)
}

// ReadEtcdFile is datastore.ReadEtcdFile.
func (d Datastore) ReadEtcdFile(ctx context.Context, file string, read Reader) error {
	return datastore.ReadEtcdFile(ctx, d.cfg, file, read)
}

// Build is datastore.Build.
func (d Datastore) Build(ctx context.Context, c datastore.Content) (revision int64, err error) {
	return datastore.Build(ctx, d.cfg, d.Kind(), c)
}

// BuildScratch is datastore.BuildScratch. SQLite stands in for an external datastore.
func (d Datastore) BuildScratch(ctx context.Context, c datastore.Content, dir string) error {
	kind := d.Kind()
	if kind == config.DatastoreExternal {
		kind = config.DatastoreSQLite
	}
	return datastore.BuildScratch(ctx, d.cfg, kind, c, dir)
}

// SwapTo is datastore.SwapTo.
func (d Datastore) SwapTo(next fencing.Epoch) (backups []string, err error) {
	return datastore.SwapTo(d.cfg, d.Kind(), next)
}

// The keys of documents of the cluster state. A state.Store cannot read them from a snapshot, or
// without a quorum.
const (
	SettingsKey = "/kelp/settings"
	MachinesKey = "/kelp/machines/"
	ImagesKey   = "/kelp/images"
)

// DecodeDocument decodes a document of the cluster state.
func DecodeDocument[T any](kv *mvccpb.KeyValue) (T, error) {
	var doc struct{ Content T }
	if err := json.Unmarshal(kv.Value, &doc); err != nil {
		return doc.Content, fmt.Errorf("decode cluster state %s: %w", kv.Key, err)
	}
	return doc.Content, nil
}

// DecodeObject decodes an object of the Kubernetes API.
func DecodeObject(kv *mvccpb.KeyValue, into runtime.Object) error {
	if bytes.HasPrefix(kv.Value, []byte("k8s:enc:")) { // the decoder could take it for YAML
		return fmt.Errorf("decode %s: it is encrypted", kv.Key)
	}
	decoded, kind, err := scheme.Codecs.UniversalDeserializer().Decode(kv.Value, nil, into)
	if err != nil {
		return fmt.Errorf("decode %s: %w", kv.Key, err)
	}
	if decoded != into {
		return fmt.Errorf("decode %s: unexpected kind %s", kv.Key, kind.Kind)
	}
	into.GetObjectKind().SetGroupVersionKind(*kind)
	return nil
}
