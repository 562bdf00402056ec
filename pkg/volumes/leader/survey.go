package leader

import (
	"context"
	"errors"

	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// writes reports whether this cluster may change a repository with backups.
func (c *controller) writes(r repository.Record) bool { return r.Epoch == c.epoch.ID && r.Move == "" }

// survey merges the catalog of a repository into its record, and reads r again. The caller
// must have the repository's lock.
func (c *controller) survey(ctx context.Context, r *repository.Record, s job.Survey) (job.Surveyed, error) {
	at, err := c.reach(ctx, r.Location)
	if err != nil {
		return job.Surveyed{}, err
	}
	j := job.Job{Kind: job.List, Targets: []job.Target{{Repository: r.Name, Location: at}}, Survey: &s}
	answer, err := c.Jobs.Run(ctx, at.Server, j, nil)
	if job.IsFailure(err) {
		err = storageError{err}
	}
	if err != nil {
		return job.Surveyed{}, err
	}
	return answer.Surveyed, c.Repositories.Change(ctx, *r, func(now *repository.Record) {
		if answer.Surveyed.Missing && now.Created {
			now.SetMissing()
		}
		through := r.Location
		*r = *now
		r.Location = through
	})
}

// conclude writes the catalog of a repository that a job has changed. If the repository was complete
// before, it also records the files that it has now.
func (c *controller) conclude(ctx context.Context, r repository.Record, complete bool) error {
	found, err := c.survey(ctx, &r, job.Survey{Write: true, Inventory: complete})
	if err != nil {
		return err
	}
	if found.Missing {
		return job.Failf("%w", repository.ErrMissing)
	}
	return c.Repositories.Change(ctx, r, func(now *repository.Record) { now.Inventory = found.Inventory })
}

// inspect finds out whether a backup can build on a repository, and stores its problem if not. restic
// trusts its index, and would not upload data again that is gone. A check costs downloads, so it runs only
// if the files differ from those that the last job has left. Afterwards, r has an inventory if it is complete.
func (c *controller) inspect(ctx context.Context, r *repository.Record) (canBuild bool, err error) {
	found, err := c.survey(ctx, r, job.Survey{Inventory: true})
	unchanged := found.Inventory == r.Inventory && r.Problem == ""
	if err != nil || found.Missing || unchanged || r.Damage() != "" {
		return r.Problem == "", err
	}
	r.Inventory = ""
	err = c.checkLocked(ctx, r, &repository.Part{})
	if err == nil {
		r.Inventory = found.Inventory
	}
	if job.IsFailure(err) && !errors.As(err, new(storageError)) {
		// No failed check prevents a backup. An unknown error can be damage, so it costs a new repository.
		return r.Problem == "" && repository.ShowsFault(err.Error()), nil
	}
	return r.Problem == "", err
}
