package node

import (
	"context"
	"errors"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// doInTurn is do, but waits while kelp volume setup needs the storage directory for itself. It fails if
// the disk of that directory does not respond.
func (t *task) doInTurn(ctx context.Context, result *job.Report) error {
	switch t.Kind {
	case job.SurveyStandbys, job.List, job.Prune, job.Check, job.Destroy:
		return t.do(ctx, result) // the claims of other nodes depend on these
	}
	if err := disk.Responds(ctx, t.storage().Dir()); err != nil {
		return err
	}
	switch t.Kind {
	case job.Measure, job.FindHidden, job.ListTrash, job.Date:
		if err := t.storage().CheckInPlace(); err != nil {
			return err
		}
		return t.do(ctx, result)
	}
	done, err := t.storage().In("").Use()
	for errors.Is(err, volumedir.ErrSetup) && ctx.Err() == nil {
		poll.Pause(ctx, time.Second)
		done, err = t.storage().In("").Use()
	}
	if err != nil {
		return err
	}
	defer done()
	return t.do(ctx, result)
}
