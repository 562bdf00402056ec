package sites

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/checks/workloads"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

func TestLocalServiceWithoutAddressIsAnEffectOfItsCrashingPod(t *testing.T) {
	t.Parallel()
	labels := map[string]string{"app": "git"}
	e := observe.Evidence{Now: time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)}
	meta := metav1.ObjectMeta{Namespace: "git", Name: "ssh", Labels: labels, CreationTimestamp: metav1.NewTime(e.Now.Add(-time.Hour))}
	node := corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "a"}}
	node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
	pod := corev1.Pod{ObjectMeta: meta, Spec: corev1.PodSpec{NodeName: node.Name}}
	backOff := corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}
	pod.Status = corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: []corev1.ContainerStatus{{Name: "git", RestartCount: 4, State: backOff}}}
	spec := corev1.ServiceSpec{Type: corev1.ServiceTypeLoadBalancer, Selector: labels, ExternalTrafficPolicy: corev1.ServiceExternalTrafficPolicyLocal}
	e.Cluster.Nodes = []corev1.Node{node}
	e.Cluster.Pods = []corev1.Pod{pod}
	e.Cluster.LoadBalancers = []corev1.Service{{ObjectMeta: meta, Spec: spec}}

	roots := issue.Nest(issue.Group(append(CheckServed(e), workloads.Check(e)...)))
	if len(roots) != 1 || len(roots[0].Effects) != 1 {
		t.Fatalf("got %+v, want one finding with one effect", roots)
	}
	if cause := roots[0].Effects[0].Cause; !strings.HasSuffix(cause, "keeps crashing") {
		t.Errorf("the cause of the effect is %q", cause)
	}
}
