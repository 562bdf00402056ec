package node

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/kelp-project/kelp/pkg/host/nodepaths"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// task is a job on the machine that does it.
type task struct {
	Machine
	job.Job
	standbys
	stores   *repository.Stores // nil on an agent
	progress func(done, total int64)
	inboxes  *job.Inboxes
}

// check returns an error if a name in the job could lead outside the volumes or the repositories.
func (t *task) check() error {
	if t.isForPair() {
		return t.Standby.Check()
	}
	forWholeNode := slices.Contains([]job.Kind{job.Measure, job.FindHidden, job.ListTrash, job.Purge, job.KeepForgotten, job.Date, job.SurveyStandbys, job.MakeStandbyRoom}, t.Kind)
	lacksTarget := !forWholeNode && len(t.Targets) == 0
	lacksEntry := t.Kind == job.Undelete && len(t.IDs) != 1
	badOperation := t.Operation != "" && !repository.ValidName.MatchString(t.Operation)
	if lacksTarget || lacksEntry || badOperation {
		return errors.New("invalid job")
	}
	onServer := t.Kind == job.List || t.Kind == job.Prune || t.Kind == job.Check || t.Kind == job.Destroy || t.Kind == job.Surplus
	for _, at := range t.Targets {
		mayHaveRepository := t.stores != nil && repository.ValidName.MatchString(at.Repository)
		switch {
		case onServer && !mayHaveRepository:
			return fmt.Errorf("%s has no repository %q", t.Name, at.Repository)
		case !onServer && !volumedir.ValidName(at.Directory) && !volumedir.IsStaticName(at.Directory):
			return fmt.Errorf("invalid volume name %q", at.Directory)
		case at.In() != "" && nodepaths.Check(at.In()) != nil:
			return nodepaths.Check(at.In())
		}
	}
	return nil
}

func (t *task) do(ctx context.Context, result *job.Report) (err error) {
	switch t.Kind {
	case job.Measure:
		return t.measureAll(ctx, result)
	case job.FindHidden:
		return t.findHidden(result)
	case job.ListTrash:
		if err := t.listStandbyCopies(result); err != nil { // first, because they move to the trash
			return err
		}
		return t.listTrash(ctx, result)
	case job.SurveyStandbys:
		return t.surveyStandbys(ctx, &result.Standbys)
	case job.MakeStandbyRoom:
		return t.makeRoomForStandby(ctx)
	case job.CreateStandby:
		return t.Replicas.Create(ctx, t.Standby.Pair, t.Origin.Shape)
	case job.RetireStandby:
		return t.Replicas.Retire(ctx, t.Standby.ID, t.Origin)
	case job.AssignStandby:
		return t.Sources.Assign(t.Standby)
	case job.Purge:
		return t.purge(ctx)
	case job.KeepForgotten, job.KeepUndated:
		return t.keepEntries(ctx)
	case job.Date:
		t.date(ctx, result)
		return nil
	}
	at := t.Targets[0]
	if t.Kind == job.Estimate {
		result.Estimated, err = t.estimate(ctx, at)
		return err
	}
	if volumedir.IsStaticName(at.Directory) && t.Kind != job.Backup {
		return t.restoreStatic(ctx, at, result)
	}
	switch t.Kind {
	case job.Backup:
		result.Copies = t.backUp(ctx)
		return nil
	case job.Inspect:
		err = t.inspect(ctx, at, result)
	case job.Stage:
		err = t.sparingTrash(ctx, at, func(ctx context.Context) error { return t.stage(ctx, at, result) })
	case job.Import:
		err = t.receive(ctx, at)
	case job.Digest:
		result.Digest, err = t.digest(ctx, at)
	case job.Complete:
		err = t.complete(ctx, t.storage().Staging(at.Directory, t.Operation))
	case job.Convert:
		err = t.sparingTrash(ctx, at, func(ctx context.Context) error { return t.convert(ctx, at) })
	case job.SendToStandby:
		result.Copy, err = t.sendToStandby(ctx, at)
	case job.StageStandby:
		err = t.stageStandby(ctx, at)
	case job.Hold:
		err = t.storage().Hold(at.Directory)
	case job.Swap:
		err = t.swap(at, result)
	case job.Users:
		result.Stamp = t.storage().Stamp(at.Directory)
		err = t.findUsers(at, result)
	case job.Undelete:
		result.Stamp, err = t.undelete(ctx, at)
	case job.Undo:
		err = t.undoSwap(at)
	case job.Release:
		t.stampVolume(ctx, at)
		err = t.release(at)
	case job.Clean:
		if t.IfEmpty {
			t.storage().Staging(at.Directory, t.Operation).DropEmpty()
		}
		err = t.storage().Clean(ctx, at.Directory, t.Origin)
	case job.Remove:
		if _, err = t.own(at); err == nil {
			err = t.storage().Discard(ctx, at.Directory, t.Origin)
		}
	case job.List, job.Prune, job.Check, job.Destroy, job.Surplus:
		return t.maintain(ctx, at, result)
	default:
		return fmt.Errorf("the version of kelp on %s has no job %q: upgrade it", t.Name, t.Kind)
	}
	if err == nil {
		result.Volume, err = t.storage().Inspect(at.Directory)
	}
	return err
}

// inspect reports why the directory of a volume may not have its newest data.
func (t *task) inspect(ctx context.Context, at job.Target, result *job.Report) error {
	if err := t.checkDisk(at.Directory); err != nil {
		result.Unmounted = err.Error()
	}
	if err := t.storage().Adopt(); err != nil {
		return err
	}
	err := t.storage().CheckFollowed(ctx, at.Path)
	if errors.As(err, new(volumedir.LeftBehindError)) {
		result.LeftBehind = err.Error()
		return nil
	}
	return err
}

func (t *task) findUsers(at job.Target, result *job.Report) error {
	err := t.storage().CheckUnused(at.Directory)
	if errors.Is(err, volumedir.ErrInUse) {
		result.InUse = err.Error()
		return t.findHidden(result)
	}
	return err
}

func (t *task) findHidden(result *job.Report) error {
	mounts, err := t.storage().ReadMounts(t.respondingStatic()...)
	result.Hidden = mounts.Hidden()
	return err
}

// own returns the volume of a target, or an error if its PersistentVolume has another directory.
func (t *task) own(at job.Target) (volumedir.Volume, error) {
	v, err := t.storage().In(at.In()).Inspect(at.Directory)
	if err == nil && v.Path != at.Path {
		err = fmt.Errorf("directory %s is not in the storage directory %s of node %s", at.Path, t.Paths.LocalStorage, t.Name)
	}
	return v, err
}

// measureAll reports the space that each volume takes.
func (t *task) measureAll(ctx context.Context, result *job.Report) error {
	found, err := t.storage().InventoryOfNode(ctx)
	result.Used, result.Unwritable = map[string]int64{}, found.ReadOnly || found.Full
	t.measureStatic(ctx, result)
	if len(found.Volumes)+len(t.Static) > 0 {
		_ = t.findHidden(result) // the sizes are still of use
	}
	for _, v := range found.Volumes {
		if v.State != volumedir.Present {
			continue
		}
		if u, err := measure(ctx, v.Path); err == nil { // the others are still of use
			result.Used[filepath.Base(v.Path)] = u.bytes
		}
	}
	return err
}

// maintain does a job for a repository.
func (t *task) maintain(ctx context.Context, at job.Target, result *job.Report) error {
	files, err := t.stores.Open(ctx, at.Location, at.Repository, repository.AccessDelete)
	if err != nil {
		return err
	}
	switch t.Kind {
	case job.Destroy:
		return files.Destroy(ctx)
	case job.List:
		if t.Survey != nil {
			result.Surveyed, err = t.survey(ctx, at, files)
		} else {
			result.IDs, err = repository.SnapshotIDs(ctx, files)
		}
		return err
	}
	repo, _, err := t.open(ctx, at)
	if err != nil {
		result.Missing = errors.Is(err, repository.ErrMissing)
		result.Damaged = result.Missing
		return err
	}
	if t.Kind == job.Surplus {
		result.Estimated, err = t.surplus(ctx, repo, files)
		return err
	}
	if t.Kind == job.Check {
		err := repo.Check(ctx, t.IDs, subsetOf(t.Read))
		result.Read = t.Read
		result.Damaged = err != nil && repository.ShowsDamage(err.Error())
		return err
	}
	repository.RemovePartial(files)
	return repo.Prune(ctx, t.IDs, t.Spare...)
}
