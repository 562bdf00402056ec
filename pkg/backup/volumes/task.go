package volumes

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/internal/volumedir"
)

// task is a job on the machine that does it.
type task struct {
	Machine
	job
	stores   *Stores // nil on an agent
	progress func(done, total int64)
}

func (t *task) storage() volumedir.Storage { return volumedir.At(t.paths.LocalStorage) }

// check returns an error if a name in the job could lead outside the volumes or the repositories.
func (t *task) check() error {
	if t.Kind != jobMeasure && len(t.Targets) == 0 || t.Operation != "" && !validRepository.MatchString(t.Operation) {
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
	if t.Kind == jobMeasure {
		return t.measureAll(ctx, result)
	}
	at := t.Targets[0]
	switch t.Kind {
	case jobBackup:
		result.Copies = t.backUp(ctx)
		return nil
	case jobInspect:
	case jobStage:
		err = t.stage(ctx, at)
	case jobHold:
		err = t.storage().Hold(at.Directory)
	case jobSwap:
		err = t.storage().Staging(at.Directory, t.Operation).Swap()
	case jobUndo:
		err = t.storage().Staging(at.Directory, t.Operation).Undo()
	case jobRelease:
		err = t.storage().Release(at.Directory)
	case jobClean:
		err = t.storage().Clean(ctx, at.Directory)
	case jobRemove:
		if _, err = t.own(at); err == nil {
			err = t.storage().Remove(ctx, at.Directory)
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
