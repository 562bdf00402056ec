package standby

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// The names in the cluster state.
const (
	recordsDir       = "volumes/standbys"
	problemsDocument = "volumes/standby-problems"
)

// ErrChanged reports a record that is gone, or has changed since it was read.
var ErrChanged = errors.New("the record of the standby copy has changed")

// Store keeps the records in the cluster state.
type Store struct{ Documents *state.Store }

func document(id string) string { return recordsDir + "/" + id }

// List returns all records, the oldest first.
func (s Store) List(ctx context.Context) ([]Record, error) {
	all, err := state.List[Record](ctx, s.Documents, recordsDir)
	return slices.SortedFunc(maps.Values(all), func(a, b Record) int { return a.Created.Compare(b.Created) }), err
}

// Watch calls changed after each change of a record, until ctx is done.
func (s Store) Watch(ctx context.Context, changed func()) error {
	return state.Mirror(ctx, s.Documents, recordsDir, func(map[string]Record) { changed() }, func(string, *Record) { changed() })
}

// Create stores the record of a new pair, which is free.
func (s Store) Create(ctx context.Context, p Pair, epoch string) error {
	r := Record{Pair: p, Stamp: Stamp{State: Free, Version: volumedir.NewID()}, Epoch: epoch, Created: time.Now()}
	return state.Put(ctx, s.Documents, document(p.ID), r)
}

// Set gives a record another state for the leader of an epoch, or returns ErrChanged.
func (s Store) Set(ctx context.Context, read Record, to State, epoch string) error {
	return state.Update(ctx, s.Documents, document(read.ID), func(now *Record) error {
		outcome := now.Apply(Change{To: to, Version: read.Version})
		if !outcome.Applied {
			return ErrChanged
		}
		now.Epoch = epoch
		return nil
	})
}

// Depose marks the pairs of a lost node's volume as promoted, whatever copy the volume has got.
func (s Store) Depose(ctx context.Context, node, directory string) error {
	all, err := s.List(ctx)
	if err != nil {
		return err
	}
	for _, r := range all {
		if r.Primary != node || r.Directory != directory || !r.State.Live() {
			continue
		}
		err := state.Update(ctx, s.Documents, document(r.ID), func(now *Record) error {
			if !now.State.Live() {
				return ErrChanged
			}
			now.Stamp = Stamp{State: Promoted, Version: volumedir.NewID()}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// Request applies the change of a node. It can only arm and free the pairs whose primary it is. Others do
// not exist for it.
func (s Store) Request(ctx context.Context, node, id string, c Change) (Outcome, error) {
	if !volumedir.ValidID(id) {
		return Outcome{}, nil
	}
	if !c.To.Live() {
		c.To = ""
	}
	var outcome Outcome
	err := state.Update(ctx, s.Documents, document(id), func(now *Record) error {
		outcome = Outcome{}
		if now.Primary == node {
			outcome = now.Apply(c)
		}
		if !outcome.Applied {
			return ErrChanged
		}
		return nil
	})
	if err != nil && !errors.Is(err, ErrChanged) {
		return Outcome{}, err
	}
	return outcome, nil
}

// Delete deletes a record that is not live.
func (s Store) Delete(ctx context.Context, id string) error {
	return state.DeleteIf(ctx, s.Documents, document(id), func(now Record) bool { return !now.State.Live() })
}

// Problems returns what the leader has last found wrong with each claim's standby.
func (s Store) Problems(ctx context.Context) (map[string]string, error) {
	return state.Get[map[string]string](ctx, s.Documents, problemsDocument)
}

// SetProblems stores the result of Problems.
func (s Store) SetProblems(ctx context.Context, byClaim map[string]string) error {
	if len(byClaim) == 0 {
		return state.Delete(ctx, s.Documents, problemsDocument)
	}
	return state.Put(ctx, s.Documents, problemsDocument, byClaim)
}
