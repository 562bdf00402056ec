package volumes

import (
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/backup/restic"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/volumedir"
)

// samplePercent is how much of a repository's data a check reads.
const samplePercent = 10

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

// stage restores a backup beside a volume.
func (t *task) stage(ctx context.Context, at target) error {
	repo, _, err := t.open(ctx, at)
	if err != nil {
		return err
	}
	if err := t.checkDisk(at.Directory); err != nil {
		return err
	}
	staging := t.storage().Staging(at.Directory, t.Operation)
	dir, resumed, err := staging.Begin(ctx, repo.Program.RestoresChanges())
	if err != nil {
		return err
	}
	need := t.Backup.Used
	if !repo.Program.RestoresHoles() {
		need = max(need, t.Backup.Bytes)
	}
	if !resumed {
		if err := checkSpace(t.paths.LocalStorage, need); err != nil {
			return err
		}
	}
	if t.Preliminary && !repo.Program.RestoresChanges() {
		return nil
	}
	if err := repo.Restore(ctx, t.Backup.ID, dir, t.Backup.Sparse); err != nil {
		return err
	}
	if t.Preliminary {
		return nil
	}
	if t.Backup.Sparse && (resumed || !repo.Program.RestoresHoles()) {
		if err := punchHoles(ctx, dir); err != nil {
			return err
		}
	}
	return staging.Complete()
}

// checkDisk returns an error if the disk of the volumes seems not to be mounted.
func (t *task) checkDisk(name string) error {
	marked := atomicfile.Exists(volumedir.Marker(filepath.Join(t.paths.LocalStorage, name)))
	if t.Overrule || marked || !atomicfile.Exists(t.paths.LocalStorage) {
		return nil
	}
	if err := t.storage().CheckDisk(); err != nil {
		return fmt.Errorf("%w; if the disk is lost, run kelp volume restore for one of its claims", err)
	}
	return nil
}

// maintain does a job for a repository.
func (t *task) maintain(ctx context.Context, at target, result *report) error {
	files, err := t.stores.of(ctx, at.Location, at.Repository, accessDelete)
	if err != nil {
		return err
	}
	switch t.Kind {
	case jobDestroy:
		return files.destroy(ctx)
	case jobList:
		return files.list(ctx, "snapshots", func(name string, _ int64) error {
			if id := path.Base(name); restic.ValidID(id) {
				result.IDs = append(result.IDs, id)
			}
			return nil
		})
	}
	repo, _, err := t.open(ctx, at)
	if err != nil {
		result.Damaged = errors.Is(err, errNoRepository)
		return err
	}
	if t.Kind == jobCheck {
		err := repo.Check(ctx, t.IDs, samplePercent)
		result.Damaged = err != nil
		return err
	}
	if dir, local := files.(directory); local {
		dir.removePartial()
	}
	return repo.Prune(ctx, t.IDs)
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
