package node

import (
	"context"
	"crypto/rand"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/internal/freezer"
	"github.com/kelp-project/kelp/pkg/volumes/internal/hook"
)

// guardDelay is how long after the limit of a freeze its guard takes kelp to hang.
const guardDelay = 2 * time.Second

// holdsDir returns where the freezer records who holds a pod. A reboot empties it, and also ends the pods.
func (m Machine) holdsDir() string {
	return filepath.Join(filepath.Dir(m.Paths.VolumeHooks), "volume-freezer")
}

func (m Machine) freezer() freezer.Freezer { return freezer.At(m.Cgroups, m.holdsDir()) }

// stillRunning returns the pods that have not ended since the backup began.
func (m Machine) stillRunning(pods []hook.Plan) []hook.Plan {
	return slices.DeleteFunc(slices.Clone(pods), func(p hook.Plan) bool {
		_, err := m.freezer().Find(p.UID)
		return err != nil
	})
}

// errTooLong says why a freeze has ended at its limit, and how to raise that.
func errTooLong(pods []hook.Plan, limit time.Duration) error {
	for _, p := range pods {
		if p.LimitedBy != "" && max(p.Freeze, p.Pause) == limit {
			return fmt.Errorf("the copy of the frozen pod took longer than the %s that the probes of pod %s tolerate: raise their failureThreshold, and its annotation %s",
				limit, p.LimitedBy, hook.FreezeTimeoutAnnotation)
		}
	}
	return fmt.Errorf("the copy of the frozen pod took longer than %s: raise its annotation %s", limit, hook.FreezeTimeoutAnnotation)
}

// whileFrozen calls do while the processes of pods are stopped, for at most limit.
func (m Machine) whileFrozen(ctx context.Context, pods []hook.Plan, limit time.Duration, do func(context.Context) error) error {
	f := m.freezer()
	var held []freezer.Pod
	for _, pod := range pods {
		found, err := f.Find(pod.UID)
		if err != nil {
			return fmt.Errorf("freeze pod %s: %w", pod.Name, err)
		}
		held = append(held, found)
	}
	backup := freezer.Holder{Kind: freezer.Backup, ID: rand.Text()}
	// systemctl kill also ends the guard. Then the next start releases the pods.
	stopGuard, err := f.Guard(backup, held, limit+guardDelay)
	if err != nil {
		return err
	}
	defer stopGuard()
	release := func() { _ = f.Release(backup, held...) } // the guard tries again
	defer release()
	ctx, cancel := context.WithTimeoutCause(ctx, limit, errTooLong(pods, limit))
	defer cancel()
	// The pods do not wait for a system call that hangs, or for the end of restic.
	defer context.AfterFunc(ctx, release)()
	if err := poll.Forever(ctx, func(context.Context) error { return f.Hold(backup, held...) }); err != nil {
		return fmt.Errorf("the pod did not freeze within %s: %w; raise its annotation %s", limit, err, hook.FreezeTimeoutAnnotation)
	}
	if err := do(ctx); ctx.Err() != nil {
		return context.Cause(ctx)
	} else if err != nil {
		return err
	}
	return f.CheckFrozen(held...)
}
