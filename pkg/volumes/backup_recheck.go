package volumes

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// FindMissing looks again for the wanted repositories that were missing, and ends the problem of those that have
// all their backups again, as after a late mount. It returns these. It lists one folder of each, and reads no data.
func (c *Cluster) FindMissing(ctx context.Context, wanted func(repository.Record) bool) (back []repository.Record, _ error) {
	all, err := c.Repositories.List(ctx)
	if err != nil {
		return nil, err
	}
	missing := slices.DeleteFunc(slices.Collect(maps.Values(all)), func(r repository.Record) bool {
		isAbsent := r.Missing() || r.Lost
		return !isAbsent || len(r.Backups) == 0 || !wanted(r)
	})
	for _, a := range fanout.Ask(ctx, missing, askTimeout, c.hasAllBackups) {
		if a.Err != nil || !a.Value {
			continue // A restore could not read it now either.
		}
		err := c.Repositories.Change(ctx, a.Machine, func(now *repository.Record) {
			now.Lost = false
			now.Problem = now.Damage()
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

// hasAllBackups asks the server of a repository for its backups. Each server can answer for a bucket.
func (c *Cluster) hasAllBackups(ctx context.Context, r repository.Record) (bool, error) {
	servers := []string{r.Location.Server}
	if r.Location.InBucket() {
		members, err := registry.List(ctx, c.Documents)
		if err != nil {
			return false, err
		}
		for _, m := range members {
			if m.Role == registry.Server && m.Name != r.Location.Server {
				servers = append(servers, m.Name)
			}
		}
	}
	var failed error
	for _, server := range servers {
		at := job.Target{Repository: r.Name, Location: Location{Server: server, Path: r.Location.Path}}
		found, err := c.askOnce(ctx, server, job.Job{Kind: job.List, Targets: []job.Target{at}})
		if err != nil {
			failed = errors.Join(failed, err)
			continue
		}
		isAbsent := func(b Backup) bool {
			return !slices.ContainsFunc(found.IDs, func(id string) bool { return strings.HasPrefix(id, b.ID) })
		}
		return !slices.ContainsFunc(r.Backups, isAbsent), nil
	}
	return false, failed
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

// afterChecks returns a planner that passes over no backup for damage that only an earlier check has found.
func (c *Cluster) afterChecks(ctx context.Context, show progress.Func, plan planner) planner {
	started := time.Now()
	return func(prefer copies.Preference) ([]Plan, error) {
		plans, err := plan(prefer)
		if err != nil || !slices.ContainsFunc(plans, func(p Plan) bool { return len(p.Doubted) > 0 }) {
			return plans, err
		}
		for _, p := range plans {
			if _, err := c.CheckDoubted(ctx, p.Choice, started, show); err != nil {
				return nil, err
			}
		}
		return plan(prefer)
	}
}
