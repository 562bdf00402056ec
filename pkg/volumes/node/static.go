package node

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// checkStatic returns an error unless a static volume may be read, and has data.
func (t *task) checkStatic(path string) error {
	if err := disk.Responds(context.Background(), path); err != nil {
		return err
	}
	v, err := t.storage().In("").InspectStatic(path)
	if err == nil && v.State == volumedir.Missing {
		return fmt.Errorf("directory %s is missing or empty", path)
	}
	return err
}

// restoreStatic takes a step of the restore of a static volume.
func (t *task) restoreStatic(ctx context.Context, at job.Target, result *job.Report) error {
	if err := disk.Responds(ctx, at.Directory); err != nil {
		return err
	}
	s, err := t.storage().Static(at.Directory)
	if err != nil {
		return err
	}
	switch t.Kind {
	case job.Inspect, job.Users, job.Hold, job.Remove: // the stage holds it, and old data stays where it is
	case job.Stage:
		err = t.stageStatic(ctx, s, at, result)
	case job.Swap:
		if err = s.Swap(t.Operation); t.IfMissing && errors.Is(err, volumedir.ErrHasData) {
			result.Kept, err = true, nil
		}
	case job.Undo, job.Release, job.Clean:
		err = s.Release(ctx)
	default:
		err = fmt.Errorf("a static volume has no job %q", t.Kind)
	}
	if err == nil {
		result.Volume, err = s.Inspect()
	}
	return err
}

func (t *task) stageStatic(ctx context.Context, s volumedir.Static, at job.Target, result *job.Report) error {
	if s.HadData() && t.Unattended {
		return fmt.Errorf("directory %s has lost its data: mount its disk, or run kelp volume restore for its claim", s.Path)
	}
	repo, _, err := t.open(ctx, at)
	if err != nil {
		return err
	}
	dir, err := s.Begin(ctx, t.Operation)
	if err != nil {
		return err
	}
	if err := t.fill(ctx, repo, dir, false); err != nil {
		return err
	}
	if result.ChangedLink, err = findChangedLink(ctx, dir); err != nil {
		return err
	}
	return s.Complete()
}

// measureStatic adds the static volumes of the job to its report.
func (t *task) measureStatic(ctx context.Context, result *job.Report) {
	result.Unusable = map[string]string{}
	for _, path := range t.Static {
		if err := t.checkStatic(path); err != nil {
			result.Unusable[path] = err.Error()
		} else if u, err := measure(ctx, path); err == nil {
			result.Used[path] = u.bytes
		}
	}
}

// respondingStatic returns the static volumes of the job whose disks respond.
func (t *task) respondingStatic() []string {
	return slices.DeleteFunc(slices.Clone(t.Static), func(path string) bool { return disk.Responds(context.Background(), path) != nil })
}

// StaticInUse returns the paths of the static volumes that containers on this machine have.
func StaticInUse(ctx context.Context, p config.Paths) ([]string, error) {
	return volumedir.At(p.LocalStorage).StaticInUse(ctx)
}
