package leader

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
)

// startPods lets pods use the new directory. Those that wait on another node are deleted.
func (m *mover) startPods(ctx context.Context) error {
	m.c.show(ctx, m.op, "starting the pods on node %s", m.Target)
	if err := m.adoptPods(ctx); err != nil {
		return err
	}
	postponed, err := m.runOrPostpone(ctx, m.To(), job.Release)
	if err != nil {
		return err
	}
	if postponed {
		m.AddNote(waitsForNode(m.Target))
		return m.postponePods(ctx, m.To())
	}
	if err := m.deletePodsOfOldPath(ctx); err != nil {
		return err
	}
	return m.replaceStrays(ctx)
}

// deletePodsOfOldPath deletes the pods that use another directory of the target, or wait for it. Their kubelet has read
// the former PersistentVolume, and keeps its path.
func (m *mover) deletePodsOfOldPath(ctx context.Context) error {
	if m.Source != m.Target || m.InPlace() {
		return nil
	}
	pv, err := m.c.Kube.CoreV1().PersistentVolumes().Get(ctx, m.Volume, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read PersistentVolume: %w", err)
	}
	return m.deletePods(ctx, func(p *corev1.Pod) bool { return !p.CreationTimestamp.After(pv.CreationTimestamp.Time) })
}

func (m *mover) replaceStrays(ctx context.Context) error {
	if err := m.deletePods(ctx, func(p *corev1.Pod) bool { return p.Spec.NodeName != m.Target }); err != nil {
		return err
	}
	return m.createPods(ctx, m.Target)
}

// clean moves the old data to the trash. The volume works without that, so a node that fails only leaves a note.
func (m *mover) clean(ctx context.Context, action operation.Action) error {
	if m.hasOldData() {
		m.c.show(ctx, m.op, "moving the old data to the trash")
	}
	err := m.c.retry(ctx, func() error {
		err := m.trashOldData(ctx, action == operation.CleanTargetAndSource)
		return errors.Join(err, m.dropRepositories(ctx))
	})
	if err != nil {
		m.AddNote("the old data was not moved to the trash: " + err.Error())
	}
	if m.isSilent(ctx, m.Target) {
		m.Pods = nil // they were created, and their objects can stay until the node is back
	}
	return m.replaceStrays(ctx) // the scheduler may not have seen the new PersistentVolume at once
}

// trashOldData cleans the target, and only then the source: without the target, its copy may be the only one.
func (m *mover) trashOldData(ctx context.Context, alsoOnSource bool) error {
	err := m.checkTarget(ctx)
	if err == nil {
		_, err = m.runJob(ctx, m.To(), job.Clean)
	}
	alsoOnSource = alsoOnSource && m.Source != "" && !m.Lost
	if errors.Is(err, job.ErrUnreachable) {
		m.AddNote("the old data goes to the trash when node " + m.Target + " responds")
		if err := m.postpone(ctx, m.To(), job.Clean); err != nil || !alsoOnSource {
			return err
		}
		return m.postpone(ctx, m.From(), job.Remove)
	}
	if err != nil || !alsoOnSource {
		return err
	}
	postponed, err := m.runOrPostpone(ctx, m.From(), job.Remove)
	if postponed {
		m.AddNote("the old data goes to the trash when node " + m.Source + " responds")
	}
	return err
}

// checkTarget returns a failure if the new directory is gone, for example with its disk.
func (m *mover) checkTarget(ctx context.Context) error {
	r, err := m.runJob(ctx, m.To(), job.Inspect)
	if problem := r.Volume.Problem(); err == nil && problem != "" {
		return job.Failf("on node %s, %s", m.Target, job.Reason(problem))
	}
	return err
}

// undo restores the state before the transfer. It waits for no node.
func (m *mover) undo(ctx context.Context, action operation.Action) error {
	m.c.show(ctx, m.op, "undoing the %s: %s", m.op.Kind, m.Cause)
	if m.Failed == operation.StepJoin || m.Failed == operation.StepInspect {
		return nil // nothing has happened
	}
	tidy := []job.Kind{job.Clean}
	if action == operation.UndoWithSwap {
		tidy = []job.Kind{job.Undo, job.Clean}
	}
	podsMayBeStopped := m.Failed != operation.StepStage || m.IfEmpty // an import holds an empty volume from its start
	if podsMayBeStopped && m.InPlace() {
		return m.resumePods(ctx, tidy) // the old directory must be back before the pods
	}
	if podsMayBeStopped {
		if err := m.resumePods(ctx, nil); err != nil {
			return err
		}
	}
	_, err := m.runOrPostpone(ctx, m.To(), tidy...)
	if err := errors.Join(err, m.dropRepositories(ctx)); err != nil && ctx.Err() == nil {
		m.Cause += "; the partial copy was not deleted: " + err.Error()
	}
	return nil
}

// resumePods runs jobs on the source, and then lets pods use its directory again.
func (m *mover) resumePods(ctx context.Context, first []job.Kind) error {
	postponed, err := m.runOrPostpone(ctx, m.From(), append(first, job.Release)...)
	if err != nil {
		return err
	}
	if postponed {
		return m.postponePods(ctx, m.From())
	}
	return m.createPods(ctx, m.Source)
}
