package machines

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/datastore/voters"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/pki"
)

// Evict removes a machine from the cluster and returns its record. It invalidates the certificates
// of the machine and deletes its Node and pods, which invalidates the tokens of the pods. It
// removes the etcd member of a server, and returns an error if etcd would lose its majority.
func Evict(ctx context.Context, cfg config.Config, name string) (registry.Machine, error) {
	if name == cfg.Node.Name {
		return registry.Machine{}, errors.New("cannot evict the machine on which the command runs: run it on another server")
	}
	documents := state.Open(cfg)
	defer documents.Close()
	m, err := registry.Get(ctx, documents, name)
	if err != nil {
		return m, fmt.Errorf("evict node %w", err)
	}
	leave := func(context.Context) error { return nil }
	if m.Role == registry.Server && datastore.Kind(cfg) == config.DatastoreEtcd {
		if leave, err = removeMember(ctx, datastore.New(cfg), name); err != nil {
			return m, err
		}
	}
	if err := registry.Evict(ctx, documents, name, time.Now()); err != nil {
		return m, err
	}
	client, err := kubeclient.New(pki.KubeconfigOf(cfg.Paths(), pki.Kelp))
	if err != nil {
		return m, err
	}
	return m, errors.Join(deleteNodeAndPods(ctx, client, documents, name), leave(ctx))
}

// removeMember returns a function that removes the etcd member of a server, if it has one. It
// returns an error if etcd would lose its majority.
func removeMember(ctx context.Context, ds *datastore.Datastore, name string) (func(context.Context) error, error) {
	members, err := ds.ObserveMembers(ctx)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(members, func(m voters.Member) bool { return m.Name == name }) {
		return func(context.Context) error { return nil }, nil
	}
	member, err := removable(members, name)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context) error {
		if err := requestAndAwait(ctx, ds, members, member, voters.RequestRemoval); err != nil {
			return err
		}
		client, err := ds.Client(remainingURLs(members, member)...)
		if err != nil {
			return err
		}
		defer client.Close()
		return poll.Until(ctx, removalTimeout, func(ctx context.Context) error { return voters.CheckRetired(ctx, client, member) })
	}, nil
}
