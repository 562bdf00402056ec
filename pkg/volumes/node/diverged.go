package node

import (
	"context"
	"errors"
	"slices"

	"github.com/containerd/log"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// reportDiverged warns of the newest diverged copy of each claim, for as long as this machine's trash has
// one. That can be longer than the claim has a standby.
func (m Machine) reportDiverged(ctx context.Context) error {
	entries, err := volumedir.At(m.Paths.LocalStorage).Trash().ListDiverged()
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

// keepUndated keeps the copies that the job names. The leader has ended the pairs of those on a standby.
func (t *task) keepUndated(ctx context.Context) error {
	for _, id := range t.IDs {
		if !volumedir.ValidID(id) {
			continue
		}
		if err := t.Replicas.Retire(ctx, id, volumedir.Origin{Reason: volumedir.NodeLost}); err != nil {
			return err
		}
	}
	return t.keepEntries(func(e *volumedir.Entry) { e.Undated = true })
}

// keepEntries makes the entries that the job names stay with a warning.
func (t *task) keepEntries(setCause func(*volumedir.Entry)) error {
	trash := t.storage().Trash()
	entries, err := trash.List()
	for _, e := range entries {
		if slices.Contains(t.IDs, e.ID) {
			setCause(&e)
			err = errors.Join(err, trash.KeepDiverged(e))
		}
	}
	return err
}

// recordChoice records that a directory has become the volume. A failure must not keep the pods from it.
func (t *task) recordChoice(ctx context.Context, at job.Target) {
	if t.Chosen.IsZero() {
		return
	}
	if err := t.storage().SetSince(at.Directory, t.Chosen); err != nil {
		log.G(ctx).WithError(err).Warn("failed to record arrival of volume")
	}
}
