package changes

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// restoredShop has had an update a day ago, and all its objects were created again four minutes ago.
func restoredShop() *shop {
	s := newShop()
	s.update("web", "kubectl-set", day, newImage)
	s.deletePod("web-1")
	restored := ago(4 * time.Minute)
	for i := range s.Cluster.Deployments {
		s.Cluster.Deployments[i].CreationTimestamp = restored
	}
	for i := range s.Cluster.ReplicaSets {
		s.Cluster.ReplicaSets[i].CreationTimestamp = restored
	}
	for i := range s.Cluster.Pods {
		s.Cluster.Pods[i].CreationTimestamp = restored
		s.Cluster.Pods[i].Status.Conditions[0].LastTransitionTime = restored
	}
	return s
}

func TestRestoredRevisionsAreNoUpdate(t *testing.T) {
	if got := restoredShop().diagnose(web); strings.Contains(got, "update") || strings.Contains(got, "undo") {
		t.Errorf("got %s", got)
	}
}

func TestUpdateAfterRestoreGoesBackToTheRestoredRevision(t *testing.T) {
	s := restoredShop()
	s.deletePod("web-2")
	s.update("web", "kubectl-edit", time.Minute, func(t *corev1.PodTemplateSpec) { t.Spec.Containers[0].Image = "web:3" })
	s.expect(t, web, "since: the update of Deployment shop/web at 11:59 by kubectl-edit, which changed spec.containers[web].image from web:2 to web:3"+
		" → go back: kelp kubectl -n shop rollout undo deployment/web --to-revision=2")
}
