package node

import (
	"context"
	"errors"
	"time"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/volumes/internal/descent"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// reportMissingDisks has a problem for each node path that is not at hand. Its trash then neither counts nor expires.
func (m Machine) reportMissingDisks(ctx context.Context) error {
	var problems []error
	for _, s := range m.storage().Others() {
		err := s.CheckAtHand(ctx)
		if err == nil {
			continue
		}
		p := health.Problem{
			Code: health.VolumeDiskMissing, Object: s.Dir(), Cause: "the volumes in " + s.Dir() + " are out of reach: " + err.Error(),
			Remedy: "if that disk is gone for good, run kelp volume restore CLAIM --dir default for each of its claims",
		}
		if !s.HasRecords() { // only its trash is missing
			p.Severity = health.Warning
			p.Remedy = "if that disk is gone for good, run on this node: " + s.ForgetAdvice()
		}
		problems = append(problems, p)
	}
	health.Report(ctx, health.VolumeDiskMissing, errors.Join(problems...))
	return nil
}

// stampsOf returns the histories in some directories, by the names of the PersistentVolumes. A name that several of them
// have gets none, because a missing history proves nothing.
func stampsOf(all []volumedir.Storage) map[string]descent.Stamp {
	stamps := map[string]descent.Stamp{}
	for _, s := range all {
		for volume, stamp := range s.Stamps() {
			if _, isTaken := stamps[volume]; isTaken {
				stamp = nil
			}
			stamps[volume] = stamp
		}
	}
	return stamps
}

// listDiverged returns the diverged entries in the trash of some directories.
func listDiverged(all []volumedir.Storage) (list []volumedir.Entry, _ error) {
	for _, s := range all {
		entries, err := s.Trash().ListDiverged()
		if err != nil {
			return nil, err
		}
		list = append(list, entries...)
	}
	return list, nil
}

// sweepOthers makes a pass in the trash of each node path. Each has a Sweeper of its own, because its disk fills by itself.
func (s *Sweeper) sweepOthers(ctx context.Context) (err error) {
	for _, storage := range s.machine.storage().AtHand(ctx)[1:] {
		other := s.others[storage.NodePath()]
		if other == nil {
			m := s.machine
			m.nodePath = storage.NodePath()
			other = m.Sweeper(0)
			s.others[m.nodePath] = other
		}
		other.Ask = s.Ask
		other.BackupsGiveWay = s.BackupsGiveWay
		other.patience = s.patience
		other.keep.Store(s.keep.Load())
		err = errors.Join(err, other.sweep(ctx, time.Now()))
	}
	return err
}

func hasArrived(all []volumedir.Storage, move string) (bool, error) {
	for _, s := range all {
		if arrived, err := s.HasArrived(move); arrived || err != nil {
			return arrived, err
		}
	}
	return false, nil
}
