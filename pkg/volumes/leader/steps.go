package leader

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// mover takes one step of a transfer. The changes of its copy count when it is saved.
type mover struct {
	c  *controller
	op *operation.Operation
	operation.Transfer
}

func (m *mover) save(ctx context.Context) error {
	saved := m.Transfer
	return m.c.record(ctx, m.op, func(o *operation.Operation) { o.Transfer = &saved })
}

// hasLeft reports whether a node has left the cluster, or is about to be removed.
func (m *mover) hasLeft(ctx context.Context, node string) (bool, error) {
	gone, err := m.c.Gone(ctx, node)
	isLostSource := m.Lost && node == m.Source
	return gone || isLostSource, err
}

// runJob runs a job for the directory on a site. It returns ErrGone if its node has left the cluster.
func (m *mover) runJob(ctx context.Context, at operation.Site, kind job.Kind) (job.Report, error) {
	node := at.Node
	gone, err := m.hasLeft(ctx, node)
	if err != nil {
		return job.Report{}, err
	}
	if gone {
		return job.Report{}, job.Failf("node %s %w", node, job.ErrGone)
	}
	r, err := m.runInTurn(ctx, at, kind)
	if errors.Is(err, job.ErrUnreachable) {
		err = fmt.Errorf("%w; if it is lost, run kelp node lost %s", err, node)
	}
	return r, err
}

// runInTurn runs a job after those that use the directory, and after those that were postponed.
func (m *mover) runInTurn(ctx context.Context, at operation.Site, kind job.Kind) (job.Report, error) {
	node := at.Node
	jobs := m.c.Jobs
	if m.isHasty() {
		jobs = m.c.hastyJobs()
		if m.isSilent(ctx, node) {
			return job.Report{}, fmt.Errorf("node %s %w", node, job.ErrUnreachable)
		}
	}
	release, err := m.c.locks.acquire(ctx, directoryKey(node, m.Directory))
	if err != nil {
		return job.Report{}, err
	}
	defer release()
	if err := m.c.catchUp(ctx, jobs, node, m.Directory); err != nil {
		return job.Report{}, err
	}
	return jobs.Run(ctx, node, m.job(at, kind), nil)
}

// job returns a job for the directory on a site.
func (m *mover) job(at operation.Site, kind job.Kind) job.Job {
	j := job.Job{Kind: kind, Operation: m.op.ID, Targets: []job.Target{m.At(at)}}
	j.Origin = m.originOn(at)
	j.IfMissing = m.KeepsExisting(time.Now())
	j.IfEmpty = m.IfEmpty
	j.Pin = kind == job.Swap && m.Batch != nil
	j.KeepPin = kind == job.Release && m.keepsPin()
	j.Subvolume = m.wantsSubvolume()
	if m.Entry != "" {
		j.IDs = []string{m.Entry}
	}
	if kind == job.KeepUndated {
		j.IDs = m.Undated.Entries[at.Node]
	}
	hasNewData := !m.Reversible() && m.Failed == "" && !m.Kept
	if kind == job.Release && hasNewData && m.op.Epoch == m.c.epoch.ID {
		j.Stamp = m.Stamp
	}
	return j
}

// wantsSubvolume reports whether the claim asks for a standby copy, and can get one.
func (m *mover) wantsSubvolume() bool {
	return standby.ModeOf(m.Shape.OfClaim.Annotations).WantsCopy() && m.To().NodePath == ""
}

// originOn describes the directory that the transfer moves to the trash of a node.
func (m *mover) originOn(at operation.Site) volumedir.Origin {
	origin := volumedir.Origin{Claim: m.Claim, Reason: volumedir.DataReplaced, Shape: m.Shape, Until: m.Stopped}
	switch {
	case at != m.From(): // it has kept a directory that the claim did not use
		origin.Reason = volumedir.NodeLost
		origin.Until = time.Time{}
	case m.op.Kind == operation.Convert:
		origin.Reason = volumedir.Converted
		origin.Stamp = m.Stamp
	case m.op.Kind == operation.Move:
		origin.Reason = volumedir.VolumeMoved
		origin.MovedTo = m.Target
		origin.Move = m.op.ID
		origin.Stamp = m.Stamp
	case m.replacesData():
		origin.Stamp = m.Released
	}
	return origin
}

// runJobUnlessGone is runJob, for a job that is not needed on a node that is gone.
func (m *mover) runJobUnlessGone(ctx context.Context, at operation.Site, kind job.Kind) error {
	if at.Node == "" {
		return nil
	}
	if _, err := m.runJob(ctx, at, kind); !errors.Is(err, job.ErrGone) {
		return err
	}
	return nil
}

// unmountTimeout is how long a volume can stay mounted after its pods were deleted.
const unmountTimeout = 5 * time.Minute

// checkPodsMayStop fails if a container has data of the claim outside its directory. That would end with it.
func (m *mover) checkPodsMayStop(ctx context.Context) error {
	if m.Source == "" {
		return nil
	}
	r, err := m.runJob(ctx, m.From(), job.Users)
	if errors.Is(err, job.ErrGone) && m.Source != m.Target {
		return nil
	}
	if h, found := r.Hidden[m.Directory]; found {
		return job.Failf("stopping its pods would delete data: %s; %s", h.Cause(), h.Remedy())
	}
	return err
}

// hasOldData reports whether the claim had files before. A restore into a new claim must not sound as if
// it touched the original.
func (m *mover) hasOldData() bool { return m.Source != "" && !m.IfEmpty && !m.Kept }

// stopPods keeps new pods from the old directory, deletes those that use it, and waits until the node
// confirms that their containers have ended.
func (m *mover) stopPods(ctx context.Context) error {
	if err := m.checkPodsMayStop(ctx); err != nil && !errors.Is(err, job.ErrGone) {
		return err
	}
	if m.hasOldData() {
		m.c.show(ctx, m.op, "stopping the pods")
	}
	if err := m.runJobUnlessGone(ctx, m.From(), job.Hold); err != nil {
		return err
	}
	if err := m.deletePods(ctx, func(p *corev1.Pod) bool { return p.Spec.NodeName == m.Source }); err != nil {
		return err
	}
	if err := m.awaitUnused(ctx); err != nil {
		return err
	}
	m.Stopped = time.Now()
	return nil
}

// awaitUnused waits until nothing has the old directory mounted. A pod's object can be gone while its
// processes still write: after a forced deletion, or without a grace period.
func (m *mover) awaitUnused(ctx context.Context) error {
	if m.Source == "" {
		return nil
	}
	for started := time.Now(); ; poll.Pause(ctx, m.c.Jobs.Pause/4) {
		r, err := m.runJob(ctx, m.From(), job.Users)
		switch {
		case errors.Is(err, job.ErrGone):
			return nil // no step touches its directory
		case err != nil:
			return err
		case r.InUse == "":
			m.noteSource(r)
			return nil
		case time.Since(started) > unmountTimeout:
			return job.Failf("on node %s, %s", m.Source, job.Reason(r.InUse))
		}
		m.c.show(ctx, m.op, "waiting for node %s: %s", m.Source, job.Reason(r.InUse))
	}
}
