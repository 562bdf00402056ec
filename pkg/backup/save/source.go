package save

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/pki"
)

// Source is the server of which a snapshot is saved.
type Source struct {
	store.Owner
	Datastore interface {
		HasData() bool
		Live() *datastore.Datastore
		State() *state.Store
		ReadStopped(ctx context.Context, dir string, read backup.Reader) error
	}
	ConfigFile string // "" for the default

	settings   map[string][]string // of the cluster, as they are configured here
	referenced func() []string     // lists the files that the server's settings refer to
}

// SourceOf returns the server of a configuration, with the directory in which it can save now.
func SourceOf(cfg config.Config) Source {
	from := configuredSource(cfg)
	from.Owner = from.Located()
	return from
}

// configuredSource is SourceOf with the configured directory. It never waits for a disk.
func configuredSource(cfg config.Config) Source {
	referenced := func() []string {
		last, _, err := config.Load(config.LoadOptions{File: cfg.Paths().LastConfig})
		if err != nil {
			return backup.ReferencedFiles(cfg, "/")
		}
		return backup.ReferencedFiles(last, "/") // a command does not have the flags of the service
	}
	return Source{Owner: store.OwnerOf(cfg), Datastore: backup.DatastoreOf(cfg), settings: cfg.ClusterSettings(), referenced: referenced}
}

func (s Source) kubeconfig() string { return pki.KubeconfigOf(s.Paths, pki.Kelp) }

func (s Source) kube() (kubernetes.Interface, error) { return kubeclient.New(s.kubeconfig()) }

// Time limits for the first read of a snapshot: long enough for an election, and for a busy machine.
const (
	quorumTimeout = 15 * time.Second
	memberTimeout = 5 * time.Second
)

var errNoQuorum = errors.New("etcd has no quorum, or this server is cut off from the others")

// connectSource returns the client to read a snapshot with. Without a quorum, that is one of this
// server's own etcd member if the request allows it, and local is true.
func connectSource(ctx context.Context, ds *datastore.Datastore, r Request) (client *clientv3.Client, local bool, err error) {
	client, err = responding(ctx, ds, nil, quorumTimeout)
	if err == nil {
		return client, false, nil
	}
	down := fmt.Errorf("the datastore does not respond; check that kelp is running with kelp status: %w", err)
	if ds.Name() != "etcd" {
		return nil, false, down
	}
	if client, err = responding(ctx, ds, []string{ds.LocalURL()}, memberTimeout, clientv3.WithSerializable()); err != nil {
		return nil, false, fmt.Errorf("kelp is stopped, or etcd has had no quorum since its start; run kelp doctor: %w", err)
	}
	if r.WithoutQuorum == nil {
		return nil, false, errors.Join(errNoQuorum, client.Close())
	}
	r.WithoutQuorum(errNoQuorum)
	return client, true, nil
}

// responding returns a client that has read a key within the time limit.
func responding(ctx context.Context, ds *datastore.Datastore, urls []string, limit time.Duration, opts ...clientv3.OpOption) (*clientv3.Client, error) {
	client, err := ds.Client(urls...)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	// etcd fails a read that waits for a leader after some seconds.
	ended := poll.Retry(ctx, "", poll.Backoff{Min: time.Second}, func(ctx context.Context) error {
		_, err = client.Get(ctx, clusterKey, opts...)
		return err
	})
	if ended != nil {
		return nil, errors.Join(cmp.Or(err, ended), client.Close())
	}
	return client, nil
}
