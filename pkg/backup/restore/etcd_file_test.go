package restore

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/datastore/migrate"
	"github.com/kelp-project/kelp/pkg/host/datadir"
)

// etcdSnapshot returns what etcdctl snapshot save would write for a cluster with a document.
func etcdSnapshot[T any](t *testing.T, server config.Config, name string, document T) (content []byte) {
	t.Helper()
	server.Datastore.Kind = config.DatastoreEtcd
	namespace := func(yield func(*mvccpb.KeyValue, error) bool) {
		value := `{"apiVersion":"v1","kind":"Namespace","metadata":{"uid":"the-cluster"}}`
		yield(&mvccpb.KeyValue{Key: []byte("/registry/namespaces/kube-system"), Value: []byte(value), CreateRevision: 2, ModRevision: 2}, nil)
	}
	defer os.RemoveAll(server.Paths().Etcd)
	member := migrate.Member{Name: server.Node.Name, PeerURL: "https://127.0.0.1:2380", Dir: server.Paths().Etcd}
	if err := migrate.Write(2, namespace, member, t.TempDir()); err != nil {
		t.Fatal(err)
	}
	if err := datastore.ReadOffline(t.Context(), server, func(ctx context.Context, _ *datastore.Datastore, client *clientv3.Client) error {
		documents := state.New(state.Options{Connect: func() (*clientv3.Client, error) { return client, nil }})
		if err := state.Put(ctx, documents, name, document); err != nil {
			return err
		}
		stream, err := client.SnapshotWithVersion(ctx)
		if err != nil {
			return err
		}
		content, err = io.ReadAll(stream.Snapshot)
		return errors.Join(err, stream.Snapshot.Close())
	}); err != nil {
		t.Fatal(err)
	}
	return content
}

func TestFileOfEtcdctlOpensOnlyInItsCluster(t *testing.T) {
	server := newServer(t)
	secret, err := state.New(state.Options{Paths: server.Paths()}).Seal("keys", "one", []byte("secret"))
	if err != nil {
		t.Fatal(err)
	}
	plain := etcdSnapshot(t, server, "keys", secret)
	var zipped bytes.Buffer
	z := gzip.NewWriter(&zipped)
	_, err = z.Write(plain)
	if err := errors.Join(err, z.Close()); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		on      config.Config
		content []byte
		want    string
	}{
		"plain":           {server, plain, "the-cluster"},
		"gzip":            {server, zipped.Bytes(), "the-cluster"},
		"zstd":            {server, zstd.EncodeTo(nil, plain), "the-cluster"},
		"xz":              {server, []byte("\xfd7zXZ\x00"), "packed with xz"},
		"truncated":       {server, plain[:8192], "truncated or corrupt"},
		"new machine":     {machine(t), plain, "lacks the cluster's CAs"},
		"another cluster": {newServer(t), plain, "belongs to another cluster"},
		"not of kelp":     {server, etcdSnapshot(t, server, "other", 1), "belongs to another cluster"},
		"newer format":    {server, etcdSnapshot(t, server, "format", datadir.Number{Format: 99}), "format 99"},
	} {
		file := filepath.Join(t.TempDir(), "etcd.db")
		writeFiles(t, map[string]string{file: string(c.content)})
		if got := fmt.Sprint(clusterIn(t.Context(), TargetOf(c.on), file)); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %q", name, got, c.want)
		}
		if left, _ := os.ReadDir(c.on.SnapshotDir()); len(left) > 0 {
			t.Errorf("%s: %s is left", name, left[0].Name())
		}
	}
}

func clusterIn(ctx context.Context, to Target, file string) (string, error) {
	converted, remove, err := Convert(ctx, to, file)
	if err != nil {
		return "", err
	}
	defer remove()
	s, _, err := to.Keys.Decrypt(converted)
	if err != nil {
		return "", err
	}
	return s.Cluster, nil
}
