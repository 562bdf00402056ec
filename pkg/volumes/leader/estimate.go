package leader

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/retention"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// measureTimeout keeps a disk that hangs from delaying the backups of other nodes.
const measureTimeout = 10 * time.Minute

// estimate stores in an operation what a backup needs. The size of a volume is the upper limit for that. Only if
// those sizes do not fit, the nodes compute more exact values, beginning with the largest volume.
func (c *controller) estimate(ctx context.Context, op *operation.Operation) error {
	request := *op.Estimate
	list, err := c.Volumes(ctx)
	if err != nil {
		return err
	}
	list = slices.DeleteFunc(list, func(v volumes.Volume) bool { return !slices.Contains(request.Claims, v.Name()) })
	used := c.measure(ctx, list)
	slices.SortStableFunc(list, func(a, b volumes.Volume) int { return cmp.Compare(used[a.Name()], used[b.Name()]) })
	var result operation.Estimated
	for _, v := range list {
		result.Needs = append(result.Needs, operation.Need{Claim: v.Name(), Bytes: used[v.Name()]})
	}
	isExact := true // the size of a volume can be far more than its backup needs, so no history goes because of it
	for i, v := range slices.Backward(list) {
		need := &result.Needs[i]
		if need.Bytes == 0 || result.Total() <= request.Room {
			break
		}
		c.show(ctx, op, "estimating the size of the backup of %s", v.Name())
		exact, err := c.growthOf(ctx, v, request.To)
		if err != nil {
			log.G(ctx).WithError(err).WithField("name", v.Name()).Debug("failed to estimate backup of volume")
			isExact = false
			continue
		}
		need.Bytes = min(max(exact, 0), need.Bytes)
	}
	if isExact && result.Total() > request.Room && len(request.Expendable) > 0 {
		if result.Freeable, err = c.freeable(ctx, request); err != nil {
			return err
		}
	}
	return c.Operations.Update(ctx, op, func(o *operation.Operation) { o.Estimated = result })
}

// measure returns the bytes that volumes take on their disks, by claim. It leaves out nodes that do not respond.
func (c *controller) measure(ctx context.Context, list []volumes.Volume) map[string]int64 {
	jobs := map[string]job.Job{}
	for _, v := range list {
		j := job.Job{Kind: job.Measure, Static: jobs[v.Node()].Static}
		if volumedir.IsStaticName(v.Directory()) {
			j.Static = append(j.Static, v.Directory())
		}
		jobs[v.Node()] = j
	}
	ask := func(ctx context.Context, node string) (job.Report, error) { return c.AskOnce(ctx, node, jobs[node]) }
	reports := map[string]job.Report{}
	for _, a := range fanout.Ask(ctx, slices.Collect(maps.Keys(jobs)), measureTimeout, ask) {
		if a.Err == nil {
			reports[a.Machine] = a.Value
		}
	}
	const limit = 1 << 50 // a node must not make a sum overflow
	used := map[string]int64{}
	for _, v := range list {
		used[v.Name()] = min(max(reports[v.Node()].Used[v.Directory()], 0), limit)
	}
	return used
}

// growthOf returns the bytes that the next backup of a volume adds to a location.
func (c *controller) growthOf(ctx context.Context, v volumes.Volume, to repository.Location) (int64, error) {
	ctx, release, err := c.locks.borrow(ctx, directoryKey(v.Node(), v.Directory()), lockKey(repository.Record{Volume: v.PV.Name}))
	if err != nil {
		return 0, err
	}
	defer release()
	all, err := c.Repositories.List(ctx)
	if err != nil {
		return 0, err
	}
	run := func(at job.Target) (int64, error) {
		at.Directory, at.Path = v.Directory(), v.Path()
		answer, err := c.Jobs.Run(ctx, v.Node(), job.Job{Kind: job.Estimate, Targets: []job.Target{at}}, nil)
		return answer.Estimated, err
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		r := all[name]
		if !c.storesAt(r, to) || !continues(r, v) || !r.HasBackups() {
			continue
		}
		return c.withReadAccess(ctx, r, v.Node(), run)
	}
	return run(job.Target{})
}

// freeable returns the bytes that a prune frees at a location after the expendable sets are gone.
func (c *controller) freeable(ctx context.Context, request operation.EstimateRequest) (total int64, err error) {
	judged, err := retention.For(c.InEpoch(c.epoch)).JudgeRepositories(ctx, "")
	if err != nil {
		return 0, err
	}
	for _, name := range request.Expendable {
		delete(judged.Facts.Retention.Sets, name)
	}
	fates := judged.Fates()
	for _, r := range judged.Repositories() {
		if !c.storesAt(r, request.To) || r.Problem != "" || isTidy(r, fates) {
			continue
		}
		r.Backups = slices.DeleteFunc(slices.Clone(r.Backups), func(b repository.Backup) bool { return fates[copies.BackupID(b.ID)].Allows(false) })
		surplus, err := c.surplusOf(ctx, r)
		if err != nil { // then nothing is deleted for the sake of that repository
			log.G(ctx).WithError(err).WithField("name", r.Claim).Debug("failed to measure backups of volume")
			continue
		}
		total += surplus
	}
	return total, nil
}

// surplusOf returns the bytes of a repository that the backups in its record do not need.
func (c *controller) surplusOf(ctx context.Context, r repository.Record) (int64, error) {
	ctx, release, err := c.locks.borrow(ctx, lockKey(r))
	if err != nil {
		return 0, err
	}
	defer release()
	return c.withReadAccess(ctx, r, "", func(at job.Target) (int64, error) {
		j := job.Job{Kind: job.Surplus, Targets: []job.Target{at}, IDs: slices.Concat(r.BackupIDs(), r.Bases())}
		answer, err := c.Jobs.Run(ctx, at.Location.Server, j, nil)
		return answer.Estimated, err
	})
}

// withReadAccess grants a machine access to a repository for one job. The caller must have the repository's lock.
func (c *controller) withReadAccess(ctx context.Context, r repository.Record, machine string, run func(job.Target) (int64, error)) (int64, error) {
	at, err := c.grant(ctx, r, repository.Grant{Machine: machine, Access: repository.AccessRead})
	if err != nil {
		return 0, err
	}
	bytes, err := run(at)
	return bytes, c.revoke(ctx, r, err, nil)
}
