package failover

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func readyNode(name string) *corev1.Node {
	return &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Status:     corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}},
	}
}

// statelessPod returns a pod on the node "dead", as admission leaves it.
func statelessPod() (*corev1.Pod, Owners) {
	meta := metav1.ObjectMeta{Namespace: "default", Name: "web", UID: "1"}
	pod, set, deployment := &corev1.Pod{ObjectMeta: meta}, &appsv1.ReplicaSet{ObjectMeta: meta}, &appsv1.Deployment{ObjectMeta: meta}
	set.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(deployment, appsv1.SchemeGroupVersion.WithKind("Deployment"))}
	pod.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(set, appsv1.SchemeGroupVersion.WithKind("ReplicaSet"))}
	pod.Spec = corev1.PodSpec{
		NodeName:    "dead",
		Volumes:     []corev1.Volume{{VolumeSource: corev1.VolumeSource{Projected: &corev1.ProjectedVolumeSource{}}}},
		Tolerations: []corev1.Toleration{{Key: corev1.TaintNodeUnreachable, Operator: "Exists", Effect: "NoExecute", TolerationSeconds: new(int64(300))}},
	}
	return pod, Owners{set, deployment}
}

func TestOnlyPodsThatMayRunTwiceAreReplaced(t *testing.T) {
	t.Parallel()
	var pod *corev1.Pod
	var owners Owners
	var other *corev1.Node
	volume := func(v corev1.VolumeSource) func() { return func() { pod.Spec.Volumes[0].VolumeSource = v } }
	for name, c := range map[string]struct {
		change func()
		want   Reason
	}{
		"stateless":          {func() {}, ""},
		"no Deployment":      {func() { owners.ReplicaSet.OwnerReferences, owners.Deployment = nil, nil }, ""},
		"emptyDir":           {volume(corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}), ""},
		"terminating":        {func() { pod.DeletionTimestamp = &metav1.Time{} }, Ended},
		"bare":               {func() { pod.OwnerReferences = nil }, NoReplicaSet},
		"StatefulSet":        {func() { pod.OwnerReferences[0].Kind = "StatefulSet" }, NoReplicaSet},
		"another ReplicaSet": {func() { owners.ReplicaSet.UID = "2" }, OwnerGone},
		"missing Deployment": {func() { owners.Deployment = nil }, OwnerGone},
		"Recreate":           {func() { owners.Deployment.Spec.Strategy.Type = "Recreate" }, Recreates},
		"claim":              {volume(corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{}}), HasVolume},
		"ephemeral claim":    {volume(corev1.VolumeSource{Ephemeral: &corev1.EphemeralVolumeSource{}}), HasVolume},
		"hostPath":           {volume(corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{}}), HasVolume},
		"device":             {func() { pod.Spec.ResourceClaims = []corev1.PodResourceClaim{{}} }, HasDevice},
		"longer toleration":  {func() { *pod.Spec.Tolerations[0].TolerationSeconds = 600 }, HasToleration},
		"tolerates all":      {func() { pod.Spec.Tolerations[0] = corev1.Toleration{Operator: "Exists"} }, HasToleration},
		"300 s in template":  {func() { owners.ReplicaSet.Spec.Template.Spec.Tolerations = pod.Spec.Tolerations }, HasToleration},
		"nodeName":           {func() { owners.ReplicaSet.Spec.Template.Spec.NodeName = "dead" }, NoOtherNode},
		"selector":           {func() { pod.Spec.NodeSelector = map[string]string{"a": "b"} }, NoOtherNode},
		"cordon":             {func() { other.Spec.Unschedulable = true }, NoOtherNode},
		"taint":              {func() { other.Spec.Taints = []corev1.Taint{{Key: "a", Effect: "NoSchedule"}} }, NoOtherNode},
	} {
		pod, owners = statelessPod()
		other = readyNode("other")
		c.change()
		if got := WhyPodStays(pod, owners, []*corev1.Node{readyNode("dead"), other}); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
