package volumes

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// FindMissing looks again for the wanted repositories that were missing, or whose server is down or has left. It
// ends the problem of each repository for which a server has all backups, as after a late mount or in a directory
// that the servers share, and returns these repositories. It lists one folder of each, and reads no data.
func (c *Cluster) FindMissing(ctx context.Context, wanted func(repository.Record) bool) (back []repository.Record, _ error) {
	all, err := c.Repositories.List(ctx)
	if err != nil || len(all) == 0 {
		return nil, err
	}
	servers, err := c.runningServers(ctx)
	if err != nil {
		return nil, err
	}
	isStranded := func(r repository.Record) bool {
		return !r.Location.InBucket() && !slices.Contains(servers, r.Location.Server)
	}
	missing := slices.DeleteFunc(slices.Collect(maps.Values(all)), func(r repository.Record) bool {
		isAbsent := r.Missing() || r.Lost || isStranded(r)
		return !isAbsent || len(r.Backups) == 0 || !wanted(r)
	})
	find := func(ctx context.Context, r repository.Record) (string, error) {
		own := []string{r.Location.Server}
		wasMissing := r.Missing() || r.Lost
		switch {
		case isStranded(r) && wasMissing: // its own server may only be starting
			return c.serverWithAllBackups(ctx, r, slices.Concat(servers, own))
		case isStranded(r):
			return c.serverWithAllBackups(ctx, r, servers)
		case r.Location.InBucket(), r.Lost: // a new server with the old name may lack the shared directory
			return c.serverWithAllBackups(ctx, r, slices.Concat(own, servers))
		}
		return c.serverWithAllBackups(ctx, r, own)
	}
	for _, a := range fanout.Ask(ctx, missing, AskTimeout, find) {
		if a.Err != nil || a.Value == "" {
			continue // A restore could not read it now either.
		}
		err := c.Repositories.Change(ctx, a.Machine, func(now *repository.Record) {
			if !now.Location.InBucket() && now.Location.Same(a.Machine.Location) {
				now.Location.Server = a.Value
			}
			now.Lost = false
			now.SetFound()
			now.Checks.Failed = time.Time{}
			now.Checks.Error = ""
		})
		if err != nil && !errors.Is(err, repository.ErrDeleted) {
			return back, err
		}
		back = append(back, a.Machine)
	}
	return back, nil
}

// runningServers returns the servers of the cluster, without the servers whose Node is not ready.
func (c *Cluster) runningServers(ctx context.Context) (names []string, _ error) {
	members, err := registry.List(ctx, c.Documents)
	if err != nil {
		return nil, err
	}
	for _, m := range members {
		if m.Role != registry.Server || m.State == registry.Evicted {
			continue
		}
		node, err := c.Kube.CoreV1().Nodes().Get(ctx, m.Name, metav1.GetOptions{})
		if err != nil && !apierrors.IsNotFound(err) {
			return nil, err
		}
		runs := m.State == registry.Joined // a server can lack a Node
		if err == nil {
			runs = nodefacts.Ready(node)
		}
		if runs {
			names = append(names, m.Name)
		}
	}
	return names, nil
}

// serverWithAllBackups returns the first of the servers that finds all backups of a repository at its path, or "".
func (c *Cluster) serverWithAllBackups(ctx context.Context, r repository.Record, servers []string) (string, error) {
	var failed error
	for _, server := range servers {
		at := job.Target{Repository: r.Name, Location: Location{Server: server, Path: r.Location.Path}}
		found, err := c.AskOnce(ctx, server, job.Job{Kind: job.List, Targets: []job.Target{at}})
		if err != nil {
			failed = errors.Join(failed, err)
			continue
		}
		isAbsent := func(b Backup) bool {
			return !slices.ContainsFunc(found.IDs, func(id string) bool { return strings.HasPrefix(id, b.ID) })
		}
		if !slices.ContainsFunc(r.Backups, isAbsent) {
			return server, nil
		}
		if r.Location.InBucket() { // all servers see the same bucket
			return "", nil
		}
	}
	return "", failed
}

// CheckDoubted reads the backups that a choice passes over as damaged, unless their check has failed after a
// time. It returns the first one that is intact, or nil. Progress may be nil.
func (c *Cluster) CheckDoubted(ctx context.Context, choice copies.Choice, since time.Time, show progress.Func) (*copies.Copy, error) {
	for _, doubted := range choice.Doubted {
		r := doubted.Backup.Repository
		if r.Checks.Failed.After(since) {
			continue
		}
		show.Stepf("checking whether the backup of %s in %s is still damaged", doubted.Claim, doubted.Backup.Set)
		results, err := c.Verify(ctx, []string{r.Name}, true, nil)
		if err != nil {
			return nil, err
		}
		if len(results) > 0 && results[0].Problem == "" {
			return &doubted, nil
		}
	}
	return nil, nil
}
