package leader

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/internal/hook"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

const (
	// minRest is how long a replica can catch up after its thaw, before another replica is frozen.
	minRest = 10 * time.Second
	// maxRest limits how long the probes of a pod delay the next backup.
	maxRest = 30 * time.Second
)

// freezeTurns lets one backup at a time freeze a pod, or any replica of its StatefulSet or operator. A turn covers the
// whole job, because only the node knows when that freezes. It is safe for concurrent use.
type freezeTurns struct {
	locks locks

	mu sync.Mutex
	// rests has the pods that recover from a freeze, by the keys that they block. It is nil until the first turn.
	rests map[string]rest
}

// rest is the time in which a pod recovers from a freeze.
type rest struct {
	until time.Time
	// except is the UID of a pod that need not wait.
	except string
}

func podKey(p hook.Plan) string { return "pod " + p.UID }

// take waits until pods may be frozen. The caller must call release after its job. The first call lists the records.
func (t *freezeTurns) take(ctx context.Context, plans []hook.Plan, list func(context.Context) (map[string]repository.Record, error)) (release func(), err error) {
	if !hook.MayFreeze(plans) {
		return func() {}, nil
	}
	if err := t.inherit(ctx, list); err != nil {
		return nil, err
	}
	var keys []string
	for _, p := range plans {
		keys = append(keys, podKey(p))
		keys = append(keys, p.ReplicaOf...)
	}
	if release, err = t.locks.acquire(ctx, keys...); err != nil {
		return nil, err
	}
	if wait := time.Until(t.endOfRests(plans, keys)); wait > 0 {
		poll.Pause(ctx, wait)
	}
	if ctx.Err() != nil {
		release()
		return nil, context.Cause(ctx)
	}
	return release, nil
}

// inherit makes replicas wait for the jobs of an earlier leader, whose grants are still in the records.
func (t *freezeTurns) inherit(ctx context.Context, list func(context.Context) (map[string]repository.Record, error)) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.rests != nil {
		return nil
	}
	all, err := list(ctx)
	if err != nil {
		return err
	}
	t.rests = map[string]rest{}
	for _, r := range all {
		if r.Grant != nil && hook.MayFreeze(r.Grant.Pods) {
			t.noteThaw(r.Grant.Pods, time.Now().Add(job.AbandonAfter))
		}
	}
	return nil
}

func (t *freezeTurns) endOfRests(plans []hook.Plan, keys []string) (end time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, key := range keys {
		r := t.rests[key]
		isExcepted := slices.ContainsFunc(plans, func(p hook.Plan) bool { return p.UID == r.except })
		if !isExcepted && r.until.After(end) {
			end = r.until
		}
	}
	return end
}

// end records the result of the job of a turn. Patience is how long its node may have been silent.
func (t *freezeTurns) end(plans []hook.Plan, answer job.Report, jobErr error, patience time.Duration) {
	hasFrozen := slices.ContainsFunc(answer.Copies, func(c job.Copied) bool { return c.Error != "" || c.Backup.HasFrozen() })
	mayHaveFrozen := hasFrozen || jobErr != nil
	if !mayHaveFrozen || !hook.MayFreeze(plans) {
		return
	}
	thaw := time.Now()
	if errors.Is(jobErr, job.ErrUnreachable) { // the job may still run
		thaw = thaw.Add(max(job.AbandonAfter-patience, 0))
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.rests, func(_ string, r rest) bool { return r.until.Before(time.Now()) })
	t.noteThaw(plans, thaw)
}

// noteThaw records when pods run again at the latest. The caller must have the mutex.
func (t *freezeTurns) noteThaw(plans []hook.Plan, thaw time.Time) {
	for _, p := range plans {
		if p.Probes.Reset > 0 { // otherwise the kubelet would add up the failures of two freezes
			t.rests[podKey(p)] = rest{until: thaw.Add(min(p.Probes.Reset, maxRest))}
		}
		for _, key := range p.ReplicaOf {
			t.rests[key] = rest{until: thaw.Add(min(max(p.Probes.Ready, minRest), maxRest)), except: p.UID}
		}
	}
}
