package scenario

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// AwaitDeployments waits until a namespace has this many Deployments, or more, and all their
// replicas are available.
func (s *Server) AwaitDeployments(t *testing.T, namespace string, atLeast int, limit time.Duration) {
	t.Helper()
	client := s.Client(t)
	hosts.Eventually(t, limit, "deployments in "+namespace+" are available", func(ctx context.Context) error {
		list, err := client.AppsV1().Deployments(namespace).List(ctx, metav1.ListOptions{})
		if err != nil {
			return err
		}
		if len(list.Items) < atLeast {
			return fmt.Errorf("%d deployments, want %d", len(list.Items), atLeast)
		}
		for i := range list.Items {
			if err := available(&list.Items[i]); err != nil {
				return err
			}
		}
		return nil
	})
}

func available(d *appsv1.Deployment) error {
	want := int32(1)
	if d.Spec.Replicas != nil {
		want = *d.Spec.Replicas
	}
	if d.Status.ObservedGeneration < d.Generation || d.Status.AvailableReplicas < want || d.Status.UpdatedReplicas < want {
		return fmt.Errorf("deployment %s: %d of %d available", d.Name, d.Status.AvailableReplicas, want)
	}
	return nil
}

// AwaitPod waits until a pod with these labels is ready, and returns it.
func (s *Server) AwaitPod(t *testing.T, namespace, selector string, limit time.Duration) *corev1.Pod {
	t.Helper()
	var found *corev1.Pod
	client := s.Client(t)
	hosts.Eventually(t, limit, "a pod of "+namespace+"/"+selector+" is ready", func(ctx context.Context) error {
		pods, err := client.CoreV1().Pods(namespace).List(ctx, metav1.ListOptions{LabelSelector: selector})
		if err != nil {
			return err
		}
		for i := range pods.Items {
			if podReady(&pods.Items[i]) {
				found = &pods.Items[i]
				return nil
			}
		}
		return fmt.Errorf("none of %d pods is ready", len(pods.Items))
	})
	return found
}

// AwaitPodNamed waits until the pod of this name is ready, and returns it.
func (s *Server) AwaitPodNamed(t *testing.T, namespace, name string, limit time.Duration) *corev1.Pod {
	t.Helper()
	var found *corev1.Pod
	client := s.Client(t)
	hosts.Eventually(t, limit, "pod "+namespace+"/"+name+" is ready", func(ctx context.Context) (err error) {
		if found, err = client.CoreV1().Pods(namespace).Get(ctx, name, metav1.GetOptions{}); err == nil && !podReady(found) {
			err = errors.New("not ready")
		}
		return err
	})
	return found
}

func podReady(p *corev1.Pod) bool {
	return p.DeletionTimestamp == nil && slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

// PodIdentity returns values that change when a pod or its container is replaced or restarted.
func PodIdentity(p *corev1.Pod) string {
	c := p.Status.ContainerStatuses[0]
	if c.State.Running == nil {
		return "not running: " + c.State.String()
	}
	return fmt.Sprintf("%s %s restarts=%d started=%s", p.UID, c.ContainerID, c.RestartCount, c.State.Running.StartedAt.UTC())
}
