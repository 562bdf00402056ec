package leader

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
)

const (
	// answerTimeout limits a request to a node for which a transfer does not wait. One that works answers
	// every two seconds, also during a long job.
	answerTimeout = 8 * time.Second
	// tidyTimeout is how long a transfer tidies up on a live node while a failover waits for its end.
	tidyTimeout = 3 * time.Second
)

// hastyJobs returns a caller that gives up at the first request without an answer.
func (c *controller) hastyJobs() job.Caller {
	hasty := c.Jobs
	hasty.Patience = 0
	hasty.Send = func(ctx context.Context, method, path string) (string, error) {
		ctx, cancel := context.WithTimeout(ctx, answerTimeout)
		defer cancel()
		return c.Jobs.Send(ctx, method, path)
	}
	return hasty
}

// isHasty reports whether the transfer no longer waits for a node that does not respond.
func (m *mover) isHasty() bool {
	return m.op.Cancel || len(m.op.Dead) > 0 || m.Step == operation.StepUndo || m.Step == operation.StepClean
}

// isSilent reports whether a node is known to be dead, or sends no heartbeats.
func (m *mover) isSilent(ctx context.Context, name string) bool {
	if slices.Contains(m.op.Dead, name) {
		return true
	}
	node, err := m.c.Kube.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
	return err == nil && nodefacts.Unreachable(node)
}

// whileNobodyWaits returns the context for work that can also be done after a failover.
func (m *mover) whileNobodyWaits(ctx context.Context) (context.Context, context.CancelFunc) {
	if len(m.op.Dead) == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, tidyTimeout)
}

// runOrPostpone runs jobs on a node, unless that is gone. If the transfer cannot wait for the node, it
// stores them as a cleanup instead, and reports that.
func (m *mover) runOrPostpone(ctx context.Context, at operation.Site, jobs ...job.Kind) (postponed bool, _ error) {
	limited, cancel := m.whileNobodyWaits(ctx)
	defer cancel()
	for i, kind := range jobs {
		err := m.runJobUnlessGone(limited, at, kind)
		if err == nil {
			continue
		}
		cannotWait := len(m.op.Dead) > 0 || (m.isHasty() && errors.Is(err, job.ErrUnreachable))
		if !cannotWait {
			return false, err
		}
		return true, m.postpone(ctx, at, jobs[i:]...)
	}
	return false, nil
}

// postpone adds jobs to the cleanup of the transfer on a node.
func (m *mover) postpone(ctx context.Context, at operation.Site, jobs ...job.Kind) error {
	return m.c.Operations.ChangeCleanup(ctx, m.op.CleanupOn(at), func(c *operation.Cleanup) { c.Add(jobs...) })
}

// postponePods leaves the pods without a controller to the cleanup on a node. Their old objects can stay
// until that node is back.
func (m *mover) postponePods(ctx context.Context, at operation.Site) error {
	if len(m.Pods) == 0 {
		return nil
	}
	err := m.c.Operations.ChangeCleanup(ctx, m.op.CleanupOn(at), func(c *operation.Cleanup) { c.Pods = m.Pods })
	if err == nil {
		m.Pods = nil
	}
	return err
}

// adoptPods takes over the pods that earlier transfers of the claim have postponed.
func (m *mover) adoptPods(ctx context.Context) error {
	all, err := m.c.Operations.Cleanups(ctx)
	if err != nil {
		return err
	}
	for _, left := range all {
		if left.Transfer.Claim != m.Claim || len(left.Pods) == 0 {
			continue
		}
		for _, pod := range left.Pods {
			if !slices.ContainsFunc(m.Pods, func(own corev1.Pod) bool { return own.Name == pod.Name }) {
				m.Pods = append(slices.Clone(m.Pods), pod)
			}
		}
		if err := m.save(ctx); err != nil {
			return err
		}
		if err := m.c.Operations.ChangeCleanup(ctx, left, func(c *operation.Cleanup) { c.Pods = nil }); err != nil {
			return err
		}
	}
	return nil
}

// waitsForNode is the note of a transfer whose volume is on a node that does not respond.
func waitsForNode(node string) string {
	return fmt.Sprintf("the pods wait for node %s; if it is lost, run kelp node lost %[1]s", node)
}
