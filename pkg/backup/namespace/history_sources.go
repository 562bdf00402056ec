package namespace

import (
	"context"
	"fmt"
	"slices"

	"github.com/kelp-project/kelp/pkg/backup/deletions"
	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/backup/save"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/config"
)

// Opener calls use with the content of a snapshot file.
type Opener func(ctx context.Context, file string, use func(*objects.Snapshot) error) error

// Sources returns the snapshots on all servers that can contain a namespace, and an error for each place that it could
// not list. Cluster is the UID of namespace kube-system: a directory can have the snapshots of other clusters.
func Sources(ctx context.Context, cfg config.Config, cluster, namespace string, open Opener) (all []Source, failed []error) {
	type withFile func(ctx context.Context, use func(file string) error) error
	add := func(s Source, fetch withFile) {
		s.Open = func(ctx context.Context, use func(*objects.Snapshot) error) error {
			return fetch(ctx, func(file string) error { return open(ctx, file, use) })
		}
		if !slices.ContainsFunc(all, func(other Source) bool { return other.Name == s.Name }) { // servers can share a directory
			all = append(all, s)
		}
	}
	addEntry := func(e store.Entry, fetch withFile) {
		if e.Problem == "" && e.Cluster == cluster {
			add(Source{Name: store.ObjectName(e.Name), Epoch: e.Epoch.Number, Revision: e.Revision, Created: e.Created}, fetch)
		}
	}

	from := save.SourceOf(cfg)
	own, err := from.List()
	if err != nil {
		failed = append(failed, err)
	}
	for _, e := range own {
		addEntry(e, func(_ context.Context, use func(string) error) error { return use(e.Location) })
	}
	others, silent := save.OnOtherServers(ctx, from)
	for _, e := range others {
		addEntry(e.Entry, e.WithFile)
	}

	trash := deletions.NewClient(cfg)
	deleted, unanswered, err := trash.List(ctx, namespace)
	if err != nil {
		failed = append(failed, fmt.Errorf("list the snapshots of deleted objects: %w", err))
	}
	for _, u := range unanswered {
		failed = append(failed, u)
	}
	for _, e := range deleted {
		if e.Cluster == cluster {
			s := Source{Name: e.Name, Epoch: e.Epoch, Revision: e.Revision, Created: e.Created, Ended: e.Ended}
			add(s, func(ctx context.Context, use func(string) error) error { return trash.WithFile(ctx, e.Name, use) })
		}
	}
	return all, append(failed, silent...)
}
