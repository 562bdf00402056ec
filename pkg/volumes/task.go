package volumes

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// task is a job on the machine that does it.
type task struct {
	Machine
	job
	stores   *Stores // nil on an agent
	progress func(done, total int64)
	purged   []string // claims whose data in the trash has made room
}

func (t *task) storage() volumedir.Storage { return volumedir.At(t.paths.LocalStorage) }

// check returns an error if a name in the job could lead outside the volumes or the repositories.
func (t *task) check() error {
	forWholeNode := t.Kind == jobMeasure || t.Kind == jobListTrash || t.Kind == jobPurge
	lacksTarget := !forWholeNode && len(t.Targets) == 0
	lacksEntry := t.Kind == jobUndelete && len(t.IDs) != 1
	badOperation := t.Operation != "" && !validRepository.MatchString(t.Operation)
	if lacksTarget || lacksEntry || badOperation {
		return errors.New("invalid job")
	}
	onServer := t.Kind == jobList || t.Kind == jobPrune || t.Kind == jobCheck || t.Kind == jobDestroy
	for _, at := range t.Targets {
		switch {
		case onServer && (t.stores == nil || !validRepository.MatchString(at.Repository)):
			return fmt.Errorf("%s has no repository %q", t.name, at.Repository)
		case !onServer && !volumedir.ValidName(at.Directory):
			return fmt.Errorf("invalid volume name %q", at.Directory)
		}
	}
	return nil
}

func (t *task) do(ctx context.Context, result *report) (err error) {
	switch t.Kind {
	case jobMeasure:
		return t.measureAll(ctx, result)
	case jobListTrash:
		return t.listTrash(ctx, result)
	case jobPurge:
		return t.purge(ctx)
	}
	at := t.Targets[0]
	switch t.Kind {
	case jobBackup:
		result.Copies = t.backUp(ctx)
		return nil
	case jobInspect:
	case jobStage:
		err = t.stage(ctx, at, result)
		result.Purged = t.purged
	case jobDigest:
		result.Digest, err = t.digest(ctx, at)
	case jobComplete:
		err = t.storage().Staging(at.Directory, t.Operation).Complete()
	case jobHold:
		err = t.storage().Hold(at.Directory)
	case jobSwap:
		err = t.swap(at, result)
	case jobUsers:
		err = t.findUsers(at, result)
	case jobUndelete:
		err = t.storage().Staging(at.Directory, t.Operation).Undelete(ctx, t.IDs[0])
	case jobUndo:
		err = t.storage().Staging(at.Directory, t.Operation).Undo()
	case jobRelease:
		err = t.storage().Release(at.Directory)
	case jobClean:
		err = t.storage().Clean(ctx, at.Directory, t.Origin)
	case jobRemove:
		if _, err = t.own(at); err == nil {
			err = t.storage().Discard(ctx, at.Directory, t.Origin)
		}
	case jobList, jobPrune, jobCheck, jobDestroy:
		return t.maintain(ctx, at, result)
	default:
		return fmt.Errorf("the version of kelp on %s has no job %q: upgrade it", t.name, t.Kind)
	}
	if err == nil {
		result.Volume, err = t.storage().Inspect(at.Directory)
	}
	return err
}

func (t *task) swap(at target, result *report) error {
	staging := t.storage().Staging(at.Directory, t.Operation)
	if !t.IfMissing {
		return staging.Swap()
	}
	err := staging.SwapIfMissing()
	if errors.Is(err, volumedir.ErrVolumeIsBack) {
		result.Kept = true
		return nil
	}
	return err
}

func (t *task) findUsers(at target, result *report) error {
	err := t.storage().CheckUnused(at.Directory)
	if errors.Is(err, volumedir.ErrInUse) {
		result.InUse = err.Error()
		return nil
	}
	return err
}

// own returns the volume of a target, or an error if its PersistentVolume has another directory.
func (t *task) own(at target) (volumedir.Volume, error) {
	v, err := t.storage().Inspect(at.Directory)
	if err == nil && v.Path != at.Path {
		err = fmt.Errorf("directory %s is not in the storage directory %s of node %s", at.Path, t.paths.LocalStorage, t.name)
	}
	return v, err
}

// measureAll reports the space that each volume takes, and whether restic works.
func (t *task) measureAll(ctx context.Context, result *report) error {
	if _, err := t.findRestic(ctx); err != nil {
		result.Restic = err.Error()
	}
	list, err := t.storage().List()
	result.Used = map[string]int64{}
	for _, v := range list {
		if v.State != volumedir.Present {
			continue
		}
		if u, err := measure(ctx, v.Path); err == nil { // the others are still of use
			result.Used[filepath.Base(v.Path)] = u.bytes
		}
	}
	return err
}
