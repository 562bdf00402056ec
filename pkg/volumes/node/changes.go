package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/internal/hook"
	"github.com/kelp-project/kelp/pkg/volumes/internal/shadow"
	"github.com/kelp-project/kelp/pkg/volumes/restic"
)

var (
	errOptedOut = fmt.Errorf(`has the annotation %s: "false"`, hook.FreezeAnnotation)
	errNoPod    = errors.New("kelp found no pod to freeze: stop what writes to the volume, or back it up again")
)

// copyAndCatchUp copies the sources while their pods run. If files change meanwhile, it takes those again
// under a short freeze, and reports that. If this fails, the first copies count, as not consistent.
func (t *task) copyAndCatchUp(ctx context.Context, sources []source, pods []hook.Plan) (frozen bool, err error) {
	started := time.Now()
	for i := range sources {
		s := &sources[i]
		top, err := restic.Open(s.path)
		if err == nil {
			defer top.Close()
			s.watch, err = shadow.Start(ctx, top)
		}
		if err != nil {
			s.result.Error = fmt.Sprintf("read %s: %v", s.path, err)
		}
	}
	if err := t.pass(ctx, withoutFailed(sources), time.Time{}); err != nil {
		return false, err
	}
	sources = withoutFailed(sources)
	changed, err := findChanges(ctx, sources)
	if len(changed) == 0 || err != nil {
		return false, err
	}
	if err = t.catchUp(ctx, sources, pods, started); err == nil || ctx.Err() != nil {
		return true, context.Cause(ctx)
	}
	optedOut := errors.Is(err, errOptedOut)
	for _, s := range sources {
		if path, found := changed[s.path]; found {
			s.result.Backup.NotConsistent = fmt.Sprintf("%s changed while it was read, and %v", quotePath(path), err)
			s.result.Backup.OptedOut = optedOut
		} else if !optedOut { // a restore must not combine it with an older backup of the volume that has changed
			s.result.Backup.NotConsistent = fmt.Sprintf("another volume of its pods changed while it was read, and %v", err)
		}
	}
	return false, nil
}

func withoutFailed(sources []source) []source {
	return slices.DeleteFunc(slices.Clone(sources), func(s source) bool { return s.result.Error != "" })
}

// findChanges returns a changed file of each source that has one, by the path of the source.
func findChanges(ctx context.Context, sources []source) (map[string]string, error) {
	changed := map[string]string{}
	for _, s := range sources {
		path, err := s.watch.Changed(ctx)
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", s.path, err)
		}
		if path != "" {
			changed[s.path] = path
		}
	}
	return changed, nil
}

// pauseOf returns how long all pods may be frozen for changed files.
func pauseOf(pods []hook.Plan) (limit time.Duration, err error) {
	if len(pods) == 0 {
		return 0, errNoPod
	}
	for _, p := range pods {
		switch {
		case p.NoFreeze:
			return 0, fmt.Errorf("pod %s %w", p.Name, errOptedOut)
		case len(p.Peers) > 0:
			return 0, fmt.Errorf("the replicas %s both use the volume, and kelp never freezes them together: give each its own claim, or exclude the claim", strings.Join(p.Peers, " and "))
		case p.Pause == 0:
			return 0, errors.New("the version of kelp on the servers freezes no pod by default: upgrade them")
		}
		limit = min(p.Pause, cmp.Or(limit, p.Pause))
	}
	return limit, nil
}

// catchUp replaces the backups of all sources with those of one moment, or of none.
func (t *task) catchUp(ctx context.Context, sources []source, pods []hook.Plan, started time.Time) error {
	limit, err := pauseOf(pods)
	if err != nil {
		return err
	}
	defer t.dropShadows(ctx, sources)
	second := make([]restic.Snapshot, len(sources))
	shadows, shadowErr := t.prepareShadows(ctx, sources)
	freeze := func(do func(context.Context) error) error {
		running := t.stillRunning(pods)
		if len(running) == 0 {
			return errNoPod
		}
		return t.whileFrozen(ctx, running, limit, do)
	}
	if shadowErr == nil {
		if err = freeze(func(ctx context.Context) error { return updateShadows(ctx, shadows) }); err == nil {
			err = t.saveShadows(ctx, sources, shadows, second)
		}
	} else {
		// This needs no space, but restic is slower than a local copy.
		t.dropShadows(ctx, sources)
		if err = freeze(func(ctx context.Context) error { return t.saveFrozen(ctx, sources, started, second) }); err != nil {
			err = fmt.Errorf("%w (the faster copy on the node failed: %w)", err, shadowErr)
		}
	}
	for i, s := range sources {
		first := s.result.Backup.ID
		if s.result.FirstPass = second[i].ID; err != nil || second[i].ID == "" {
			continue
		}
		s.result.FirstPass, s.result.Backup.ID, s.result.Backup.Bytes = first, second[i].ID, second[i].Bytes
		if shadowErr == nil {
			s.result.Backup.Base = first
		}
	}
	return err
}
