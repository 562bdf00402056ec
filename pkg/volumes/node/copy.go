package node

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs"
	"github.com/kelp-project/kelp/pkg/volumes/internal/hook"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/internal/shadow"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/restic"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// The methods of backups.
const (
	methodIdle     = "idle" // no pod was running
	methodLive     = "live" // pods were running
	methodHooks    = "hooks"
	methodFreeze   = "freeze"
	methodSnapshot = "snapshot"
)

// source is a volume that is being backed up.
type source struct {
	at     job.Target
	path   string
	repo   restic.Repository
	result *job.Copied
	watch  *shadow.Watch // nil unless changes are looked for
}

// backUp copies the targets. The pods that use them are prepared once for all, so that the copies of a
// pod's volumes fit together.
func (t *task) backUp(ctx context.Context) []job.Copied {
	results := make([]job.Copied, len(t.Targets))
	var sources []source
	var pods []hook.Plan
	for i, at := range t.Targets {
		s := source{at: at, result: &results[i]}
		plans, err := t.prepare(ctx, at, &s)
		if err != nil {
			s.result.Error, s.result.Missing = err.Error(), errors.Is(err, repository.ErrMissing)
			continue
		}
		sources, pods = append(sources, s), plans
	}
	if len(sources) == 0 {
		return results
	}
	method, err := t.copyConsistently(ctx, sources, pods)
	for _, s := range sources {
		if err != nil && s.result.Error == "" {
			s.result.Error = err.Error()
		}
		s.result.Backup.Method, s.result.Backup.Checked = method, true
		if s.result.Error == "" && s.result.Backup.Stamp == nil {
			s.result.Backup.Stamp = t.stampBackup(ctx, s.at)
		}
	}
	return results
}

// prepare opens the repository of a source, and measures the volume.
func (t *task) prepare(ctx context.Context, at job.Target, s *source) (pods []hook.Plan, err error) {
	if s.path, err = t.sourcePath(at); err != nil {
		return nil, err
	}
	if s.repo, pods, err = t.open(ctx, at); err != nil {
		return nil, err
	}
	s.repo.ReadAll = t.Afresh
	if at.Create {
		if err := createRepository(ctx, s.repo); err != nil {
			return nil, err
		}
		s.result.Created = true
	}
	u, err := measure(ctx, s.path)
	if err != nil {
		return nil, err
	}
	s.result.Backup.Used, s.result.Backup.Sparse = u.bytes, u.sparse
	return pods, nil
}

// sourcePath returns the directory of a volume that is read.
func (t *task) sourcePath(at job.Target) (string, error) {
	if volumedir.IsStaticName(at.Directory) {
		return at.Directory, t.checkStatic(at.Directory)
	}
	v, err := t.own(at)
	if err != nil {
		return "", err
	}
	if problem := v.Problem(); problem != "" { // an empty copy would replace the good ones in time
		return "", errors.New(problem)
	}
	return filepath.EvalSymlinks(v.Path) // only root can have made it a link
}

// copyConsistently copies the sources as their pods ask for, and returns the method.
func (t *task) copyConsistently(ctx context.Context, sources []source, pods []hook.Plan) (string, error) {
	if t.canSnapshot(sources) {
		method, err := t.copyFromSnapshot(ctx, sources[0], pods)
		if !errors.Is(err, unix.ENOSPC) {
			return method, err
		}
		sources[0].result.Backup.Stamp = nil // the next attempt reads later data
		btrfs.Reclaim(ctx, t.Paths.LocalStorage)
	}
	var limit time.Duration
	for _, p := range pods {
		if p.Freeze > 0 {
			limit = min(p.Freeze, cmp.Or(limit, p.Freeze))
		}
	}
	frozen := limit > 0
	last := func() (err error) {
		frozen, err = t.copyAndCatchUp(ctx, sources, pods)
		return err
	}
	if t.Set == string(operation.Move) { // it stops the pods for its second pass
		last = func() error { return t.pass(ctx, sources, t.Since) }
	}
	if frozen {
		started := time.Now()
		for _, s := range sources {
			// It only shortens the second pass, which reports the errors that matter.
			first, _ := s.repo.Backup(ctx, s.path, "first-pass")
			s.result.FirstPass = first.ID
		}
		last = func() error {
			return t.whileFrozen(ctx, pods, limit, func(ctx context.Context) error { return t.pass(ctx, sources, started) })
		}
	}
	for i := range sources {
		sources[i].repo.Urgent = t.Urgent || limit > 0
	}
	hooked, err := t.withHooks(ctx, slices.DeleteFunc(slices.Clone(pods), func(p hook.Plan) bool { return !p.Active() }), last)
	switch {
	case hooked && frozen:
		return methodHooks + "+" + methodFreeze, err
	case hooked:
		return methodHooks, err
	case frozen:
		return methodFreeze, err
	case len(pods) > 0:
		return methodLive, err
	}
	return methodIdle, err
}

// pass copies each source once. A source that fails does not stop the others. If an earlier pass has
// started at since, no pod may write.
func (t *task) pass(ctx context.Context, sources []source, since time.Time) error {
	for _, s := range sources {
		snapshot, err := t.save(ctx, s, since)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err != nil {
			s.result.Error = err.Error()
		}
		s.result.Backup.ID, s.result.Backup.Bytes = snapshot.ID, snapshot.Bytes
	}
	return nil
}

// save is pass for one source.
func (t *task) save(ctx context.Context, s source, since time.Time) (restic.Snapshot, error) {
	if since.IsZero() {
		return s.repo.Backup(ctx, s.path, t.Set)
	}
	if err := markRecent(ctx, s.path, since); err != nil {
		return restic.Snapshot{}, err
	}
	snapshot, err := s.repo.Backup(ctx, s.path, t.Set)
	if err == nil && !t.Urgent { // for the next backup: the pages are still dirty after the thaw
		err = markRecent(ctx, s.path, since)
	}
	return snapshot, err
}
