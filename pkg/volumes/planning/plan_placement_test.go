package planning

import (
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

func TestLostVolumesAvoidEphemeralNodes(t *testing.T) {
	t.Parallel()
	connect, api := kinetest.Start(t), fake.NewSimpleClientset()
	documents := state.New(state.Options{Connect: func() (*clientv3.Client, error) { return connect(), nil }})
	c := For(&volumes.Cluster{Client: volumes.NewClient(documents), Kube: api})
	ready := corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}}
	for _, name := range []string{"server", "agent"} {
		must(t, state.Update(t.Context(), documents, "machines/"+name, func(m *registry.Machine) error {
			*m = registry.Machine{Name: name, State: registry.Joined}
			return nil
		}), api.Tracker().Add(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}, Status: ready}))
	}
	pv := &corev1.PersistentVolume{}
	pv.Spec.Local = &corev1.LocalVolumeSource{}
	volumedir.Place(pv, "server", "/storage/volume")
	all := []volumes.Volume{{PV: pv}}
	expectPlace := func(named, want string) {
		t.Helper()
		if got, err := c.place(t.Context(), named, "lost", all); err != nil || got != want {
			t.Errorf("the volume goes to %q, want %s: %v", got, want, err)
		}
	}
	expectPlace("", "agent")
	must(t, registry.Update(t.Context(), documents, "agent", func(m *registry.Machine) error {
		m.Role, m.Token = registry.Agent, "ephemeral-abcdefghij"
		return nil
	}))
	expectPlace("", "server")
	expectPlace("agent", "agent")
	must(t, registry.Evict(t.Context(), documents, "server", time.Now()))
	expectPlace("", "agent") // the server has only its Node left
}

func TestRestoreNamesTaintOfItsNode(t *testing.T) {
	t.Parallel()
	witness := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "small"}}
	witness.Spec.Taints = []corev1.Taint{{Key: "slow", Effect: corev1.TaintEffectPreferNoSchedule}, {Key: "witness", Effect: corev1.TaintEffectNoExecute}}
	c := For(&volumes.Cluster{Kube: fake.NewClientset(witness)})
	if note := c.taintNote(t.Context(), "small"); !strings.Contains(note, "witness:NoExecute") {
		t.Errorf("the note is %q", note)
	}
}
