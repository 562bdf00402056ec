package drill

import (
	"reflect"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

func decode[T any](t *testing.T, text string) *T {
	t.Helper()
	object := new(T)
	if err := yaml.UnmarshalStrict([]byte(text), object); err != nil {
		t.Fatal(err)
	}
	return object
}

const ownedByDaemonSet = "metadata: {ownerReferences: [{kind: DaemonSet, controller: true}]}\n"

func TestPodsOfTheOriginalAreScheduledAgain(t *testing.T) {
	t.Parallel()
	const pending = "\nstatus: {phase: Pending}"
	for before, after := range map[string]string{
		"spec: {nodeName: a, hostNetwork: true}\nstatus: {phase: Running, conditions: [{type: Ready, status: 'True'}]}": pending,
		"spec: {nodeSelector: {a: b}, affinity: {podAntiAffinity: {}}, topologySpreadConstraints: [{}]}":                pending,
		"spec: {volumes: [{nfs: {server: nas}}]}":                            "spec: {volumes: [{nfs: {server: nas}}], nodeSelector: {" + StorageLabel + ": 'true'}}" + pending,
		"spec: {nodeName: a, hostNetwork: true}\nstatus: {phase: Succeeded}": "spec: {nodeName: a}\nstatus: {phase: Succeeded}",
		ownedByDaemonSet:                                            "",
		"spec: {volumes: [{ephemeral: {}}]}":                        "",
		"metadata: {deletionTimestamp: '2027-01-01T00:00:00Z'}":     "",
		"metadata: {annotations: {kubernetes.io/config.mirror: x}}": "",
	} {
		pod := decode[corev1.Pod](t, before)
		switch kept := Reschedule(pod); {
		case kept != (after != ""):
			t.Errorf("%s is kept: %v", before, kept)
		case kept && !reflect.DeepEqual(pod, decode[corev1.Pod](t, after)):
			t.Errorf("%s becomes %v", before, pod)
		}
	}
}

func TestNewAndChangedObjectsAreAdapted(t *testing.T) {
	t.Parallel()
	pod := decode[corev1.Pod](t, ownedByDaemonSet+"spec: {hostNetwork: true, affinity: {}}")
	if Adapt(pod, nil); pod.Spec.HostNetwork || pod.Spec.Affinity == nil {
		t.Errorf("the pod of a DaemonSet becomes %v", pod)
	}
	// The API server rejects any other change of these fields.
	applied, stored := decode[corev1.Pod](t, "spec: {nodeName: a, hostNetwork: true, nodeSelector: {a: b}}"), decode[corev1.Pod](t, "spec: {nodeName: spare}")
	if Adapt(applied, stored); !reflect.DeepEqual(applied, stored) {
		t.Errorf("a manifest that is applied again changes the pod to %v", applied)
	}
	for source, want := range map[string]bool{"nfs": true, "iscsi": true, "local": false} {
		pv := decode[corev1.PersistentVolume](t, "spec: {"+source+": {}}")
		if Adapt(pv, nil); (pv.Spec.NodeAffinity != nil) != want {
			t.Errorf("a volume of the type %s has the affinity %v", source, pv.Spec.NodeAffinity)
		}
	}
}
