package formatstest

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
)

// WithDocuments runs the datastore of an unpacked Server while check reads its cluster state.
func WithDocuments(t testing.TB, cfg config.Config, check func(*state.Store)) {
	t.Helper()
	sockets, err := os.MkdirTemp("", "kine") // a short path
	if err != nil {
		t.Fatal(err)
	}
	paths := cfg.Paths()
	paths.KineSocket = filepath.Join(sockets, "kine.sock")
	ds := datastore.NewAt(cfg, paths)
	err = ds.WithClient(t.Context(), func(context.Context, *clientv3.Client) error {
		connect := func() (*clientv3.Client, error) { return ds.Client() }
		documents := state.New(state.Options{Connect: connect, Paths: paths, Server: cfg.Node.Name})
		check(documents)
		return documents.Close()
	})
	if err := errors.Join(err, os.RemoveAll(sockets)); err != nil {
		t.Fatal(err)
	}
}
