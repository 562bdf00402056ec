package gate

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe"
)

func TestServiceIsParkedOnlyIfNoPodIsWanted(t *testing.T) {
	t.Parallel()
	meta := metav1.ObjectMeta{Namespace: "shop", Name: "web", Labels: map[string]string{"app": "web"}}
	deployment := func(replicas int32) []appsv1.Deployment {
		spec := appsv1.DeploymentSpec{Replicas: &replicas, Template: corev1.PodTemplateSpec{ObjectMeta: meta}}
		return []appsv1.Deployment{{ObjectMeta: meta, Spec: spec}}
	}
	for name, c := range map[string]struct {
		deployments []appsv1.Deployment
		pods        []corev1.Pod
		parked      bool
	}{
		"scaled to zero":             {deployment(0), nil, true},
		"deleted":                    {nil, nil, true},
		"its pods are not created":   {deployment(1), nil, false},
		"a pod without a controller": {nil, []corev1.Pod{{ObjectMeta: meta}}, false},
	} {
		var e observe.Evidence
		e.Cluster.Services = []corev1.Service{{ObjectMeta: meta, Spec: corev1.ServiceSpec{Selector: meta.Labels}}}
		e.Cluster.Deployments = c.deployments
		e.Cluster.Pods = c.pods
		if got := parkedServices(e)["shop/web"]; got != c.parked {
			t.Errorf("%s: parked is %t", name, got)
		}
	}
}
