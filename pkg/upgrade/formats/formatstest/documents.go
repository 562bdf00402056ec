package formatstest

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
)

// WithDocuments runs the datastore of an unpacked Server while check reads its cluster state.
func WithDocuments(t testing.TB, cfg config.Config, check func(*state.Store)) {
	t.Helper()
	withDatastore(t, cfg, func(paths config.Paths, connect func() (*clientv3.Client, error)) error {
		documents := state.New(state.Options{Connect: connect, Paths: paths, Server: cfg.Node.Name})
		check(documents)
		return documents.Close()
	})
}

// VolumeObjects returns the claims, PersistentVolumes and Nodes in the datastore of an unpacked Server.
func VolumeObjects(t testing.TB, cfg config.Config) (objects []runtime.Object) {
	t.Helper()
	withDatastore(t, cfg, func(_ config.Paths, connect func() (*clientv3.Client, error)) error {
		client, err := connect()
		if err != nil {
			return err
		}
		defer client.Close()
		for _, resource := range []string{"persistentvolumeclaims", "persistentvolumes", "minions"} {
			stored, err := client.Get(t.Context(), "/registry/"+resource+"/", clientv3.WithPrefix())
			if err != nil {
				return err
			}
			for _, kv := range stored.Kvs {
				object, err := runtime.Decode(scheme.Codecs.UniversalDeserializer(), kv.Value)
				if err != nil {
					return err
				}
				objects = append(objects, object)
			}
		}
		return nil
	})
	return objects
}

func withDatastore(t testing.TB, cfg config.Config, use func(config.Paths, func() (*clientv3.Client, error)) error) {
	t.Helper()
	sockets, err := os.MkdirTemp("", "kine") // a short path
	if err != nil {
		t.Fatal(err)
	}
	paths := cfg.Paths()
	paths.KineSocket = filepath.Join(sockets, "kine.sock")
	ds := datastore.NewAt(cfg, paths)
	err = ds.WithClient(t.Context(), func(context.Context, *clientv3.Client) error {
		return use(paths, func() (*clientv3.Client, error) { return ds.Client() })
	})
	if err := errors.Join(err, os.RemoveAll(sockets)); err != nil {
		t.Fatal(err)
	}
}
