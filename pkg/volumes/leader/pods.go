package leader

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/internal/scheduling"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// deletePods deletes some of the pods that have the claim and a node, and waits until their containers have
// stopped. It ignores their eviction budgets, and the pods that replace them.
func (m *mover) deletePods(ctx context.Context, matches func(*corev1.Pod) bool) error {
	namespace, _, _ := strings.Cut(m.Claim, "/")
	api := m.c.Kube.CoreV1().Pods(namespace)
	all, err := api.List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list pods: %w", err)
	}
	pods := slices.DeleteFunc(all.Items, func(p corev1.Pod) bool {
		isFinished := podutil.IsPodTerminal(&p) && p.DeletionTimestamp == nil // its deletion needs no kubelet
		return p.Spec.NodeName == "" || !matches(&p) || !scheduling.Mounts(&p, m.Claim) || isFinished
	})
	if m.Step == operation.StepStop && m.Stopped.IsZero() && slices.ContainsFunc(pods, isFailing) {
		m.WasFailing = true
	}
	for _, pod := range pods {
		if metav1.GetControllerOf(&pod) == nil && pod.DeletionTimestamp == nil && !slices.ContainsFunc(m.Pods, func(p corev1.Pod) bool { return p.Name == pod.Name }) {
			m.Pods = append(slices.Clone(m.Pods), templateOf(pod))
			if err := m.save(ctx); err != nil {
				return err
			}
		}
		if err := m.deletePod(ctx, &pod, nil); err != nil {
			return err
		}
	}
	for _, pod := range pods {
		if err := poll.Forever(ctx, func(ctx context.Context) error {
			now, err := api.Get(ctx, pod.Name, metav1.GetOptions{})
			replaced := err == nil && now.UID != pod.UID
			if apierrors.IsNotFound(err) || replaced {
				return nil
			}
			// Its node can die before it removes the object, for which a StatefulSet would wait for ever.
			if err == nil && podutil.IsPodTerminal(now) {
				return m.deletePod(ctx, &pod, new(int64))
			}
			if gone, _ := m.hasLeft(ctx, pod.Spec.NodeName); gone || m.cannotHaveStarted(ctx, &pod) {
				return m.deletePod(ctx, &pod, new(int64)) // no kubelet confirms it
			}
			// After the swap, the pod does not have the new directory. Before it, the next job fails the batch,
			// whose other pods are stopped.
			if (!m.Reversible() || m.Batch != nil) && m.isSilent(ctx, pod.Spec.NodeName) {
				return nil
			}
			m.c.show(ctx, m.op, "waiting for pod %s to stop", pod.Name)
			return fmt.Errorf("pod %s has not stopped", pod.Name)
		}); err != nil {
			return err
		}
	}
	return nil
}

// isFailing reports whether a pod has started, and is not ready or has just been restarted.
func isFailing(p corev1.Pod) bool {
	return p.DeletionTimestamp == nil && slices.ContainsFunc(p.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool {
		last := c.LastTerminationState.Terminated
		hasJustEnded := last != nil && time.Since(last.FinishedAt.Time) < time.Minute
		hasStarted := c.State.Waiting == nil || last != nil
		return hasJustEnded || hasStarted && !c.Ready
	})
}

// cannotHaveStarted reports whether a pod has only waited for the old directory, which is held and was found
// unused. Its node need not confirm its end, and may be dead.
func (m *mover) cannotHaveStarted(ctx context.Context, pod *corev1.Pod) bool {
	if m.Reversible() || m.Stopped.IsZero() || m.op.Epoch != m.c.epoch.ID || pod.Spec.NodeName != m.Source {
		return false
	}
	return pod.Status.Phase == corev1.PodPending || m.isSilent(ctx, m.Source)
}

func (m *mover) deletePod(ctx context.Context, pod *corev1.Pod, grace *int64) error {
	err := m.c.Kube.CoreV1().Pods(pod.Namespace).Delete(ctx, pod.Name, metav1.DeleteOptions{
		GracePeriodSeconds: grace, Preconditions: metav1.NewUIDPreconditions(string(pod.UID)),
	})
	if err != nil && !apierrors.IsNotFound(err) && !apierrors.IsConflict(err) {
		return fmt.Errorf("delete pod %s: %w", pod.Name, err)
	}
	return nil
}

// templateOf returns what is needed to create a pod again.
func templateOf(pod corev1.Pod) corev1.Pod {
	pod.Spec.EphemeralContainers = nil
	return corev1.Pod{Spec: pod.Spec, ObjectMeta: metav1.ObjectMeta{
		Name: pod.Name, Namespace: pod.Namespace, Labels: pod.Labels, Annotations: pod.Annotations, OwnerReferences: pod.OwnerReferences,
		GenerateName: pod.GenerateName, Finalizers: pod.Finalizers, ManagedFields: volumedir.MetadataOf(pod.ObjectMeta).Managers,
	}}
}

// createPods creates the deleted pods that have no controller, for a volume on a node.
func (m *mover) createPods(ctx context.Context, node string) error {
	for _, pod := range m.Pods {
		if pod.Spec.NodeName != node {
			pod.Spec.NodeName = ""
		}
		api := m.c.Kube.CoreV1().Pods(pod.Namespace)
		_, err := api.Create(ctx, &pod, metav1.CreateOptions{})
		switch {
		case err == nil:
			restoreManagers(ctx, m, api, pod.Name, pod.ManagedFields)
		case apierrors.IsAlreadyExists(err):
			if now, err := api.Get(ctx, pod.Name, metav1.GetOptions{}); err != nil || now.DeletionTimestamp != nil {
				return fmt.Errorf("pod %s is still being deleted", pod.Name)
			}
		case apierrors.IsNotFound(err), apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause): // its namespace was deleted
		case apierrors.IsForbidden(err) && m.canceled(ctx), apierrors.IsInvalid(err):
			m.AddNote(fmt.Sprintf("pod %s was not created again: %v", pod.Name, err))
		default:
			return fmt.Errorf("create pod %s again: %w", pod.Name, err)
		}
	}
	return nil
}

// canceled reports whether the user has asked to end the operation.
func (m *mover) canceled(ctx context.Context) bool {
	op, err := m.c.Operations.Get(ctx, m.op.Name)
	return err == nil && op.Cancel
}
