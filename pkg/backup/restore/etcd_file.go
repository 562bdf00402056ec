package restore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/backup/save"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/datastore/etcdfile"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/pki"
)

const (
	// rootCAKey is the key of the ConfigMap in which Kubernetes publishes the cluster's CA.
	rootCAKey = "/registry/configmaps/kube-system/kube-root-ca.crt"

	ownServerHint = "use it on a server of the cluster that it is from; another machine needs a snapshot of kelp and the server token"
)

// Convert returns the path of a snapshot with the content of a file. That is a temporary one for a file of
// etcdctl snapshot save, and otherwise the file itself. The caller must call remove unless there is an error.
func Convert(ctx context.Context, to Target, file string) (snapshot string, remove func(), err error) {
	if !etcdfile.Is(file) {
		return file, func() {}, nil
	}
	switch has, err := bundle.Installed(to.Paths); {
	case err != nil:
		return "", nil, err
	case !has:
		return "", nil, hint.New(file+" is a snapshot of etcd, which lacks the cluster's CAs and the key of its Secrets, and this machine does not have them", ownServerHint)
	}
	// Lists and uploads ignore a partial file, so the old data is never taken for the newest snapshot.
	snapshot = to.current.Dir.Path(filepath.Base(file) + store.Extension + ".partial")
	remove = func() { _ = os.Remove(snapshot) } // or else the next snapshot removes it
	if err := convert(ctx, to, file, snapshot); err != nil {
		remove()
		return "", nil, fmt.Errorf("read etcd snapshot %s: %w", file, err)
	}
	return snapshot, remove, nil
}

func convert(ctx context.Context, to Target, file, snapshot string) error {
	info, err := os.Stat(file)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(snapshot), 0o700); err != nil {
		return err
	}
	out, err := os.OpenFile(snapshot, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	err = to.Datastore.ReadEtcdFile(ctx, file, func(ctx context.Context, ds *datastore.Datastore, client *clientv3.Client) error {
		if err := checkOwnData(ctx, to.Paths, client); err != nil {
			return err
		}
		return save.Foreign(ctx, out, to.current, ds.Source(client), info.ModTime())
	})
	return errors.Join(err, out.Close())
}

// checkOwnData returns an error unless this server could start on the data in a datastore.
func checkOwnData(ctx context.Context, paths config.Paths, client *clientv3.Client) error {
	documents := state.New(state.Options{Paths: paths, Connect: func() (*clientv3.Client, error) { return client, nil }})
	number, err := state.Get[datadir.Number](ctx, documents, "format")
	if err != nil {
		return err
	}
	if number.Format > datadir.Current {
		return number.Check("its cluster state", nil, "restore it with the kelp that wrote it")
	}
	sealed, err := state.CheckSealed(ctx, documents)
	if err != nil {
		return hint.New("it belongs to another cluster, or this server no longer has its keys: "+err.Error(), ownServerHint)
	}
	if sealed == 0 && !hasOwnCA(ctx, paths, client) {
		return hint.New("it belongs to another cluster, whose CAs this server does not have", ownServerHint)
	}
	return nil
}

func hasOwnCA(ctx context.Context, paths config.Paths, client *clientv3.Client) bool {
	var published corev1.ConfigMap
	found, err := client.Get(ctx, rootCAKey)
	if err != nil || len(found.Kvs) == 0 || backup.DecodeObject(found.Kvs[0], &published) != nil {
		return false
	}
	chain, err := pki.ParseChain([]byte(published.Data["ca.crt"]))
	if err != nil {
		return false
	}
	own, err := pki.IsClusterHash(paths, pki.CAHash(pki.FirstCA(chain)))
	return err == nil && own
}
