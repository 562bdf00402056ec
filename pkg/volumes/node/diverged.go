package node

import (
	"context"
	"errors"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// reportDiverged warns of the newest diverged copy of each claim, for as long as this machine's trash has
// one. That can be longer than the claim has a standby.
func (m Machine) reportDiverged(ctx context.Context) error {
	entries, err := listDiverged(m.storage().AtHand(ctx))
	if err != nil {
		return err
	}
	var problems []error
	reported := sets.New[string]()
	for _, e := range slices.Backward(entries) {
		if !reported.Has(e.Claim) {
			problems = append(problems, standby.Diverged(m.Name, e))
		}
		reported.Insert(e.Claim)
	}
	health.Report(ctx, health.StandbyDiverged, errors.Join(problems...))
	return nil
}

// keepEntries makes the entries that the job names stay with a warning.
func (t *task) keepEntries(ctx context.Context) (err error) {
	for _, s := range t.storage().AtHand(ctx) {
		err = errors.Join(err, t.keepEntriesIn(s.Trash()))
	}
	return err
}

func (t *task) keepEntriesIn(trash volumedir.Trash) error {
	entries, err := trash.List()
	for _, e := range entries {
		if slices.Contains(t.IDs, e.ID) {
			e.Forgotten = t.Kind == job.KeepForgotten
			e.Undated = t.Kind == job.KeepUndated
			err = errors.Join(err, trash.KeepDiverged(e))
		}
	}
	return err
}
