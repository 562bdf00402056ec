package leader

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/volumes/internal/scheduling"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

// observeInseparable returns claims on node a whose pods need one node. Those with a state have a pair on c.
func observeInseparable(t *testing.T, states ...standby.State) (seen observation) {
	api := fake.NewSimpleClientset()
	now := time.Now()
	machines := map[string]standby.Machine{}
	for _, name := range []string{"a", "b", "c"} {
		survey := standby.Survey{Now: now, Sources: map[string]standby.Source{}, Replicas: map[string]standby.Replica{}}
		machines[name] = standby.Machine{Name: name, Server: true, Survey: survey}
		must(t, api.Tracker().Add(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"host": name}}, Status: corev1.NodeStatus{
			Allocatable: corev1.ResourceList{corev1.ResourcePods: resource.MustParse("10")},
			Conditions:  []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}},
		}}))
	}
	for i, name := range []string{"db", "web"} {
		pod := runningPod(name, "a", nil, name)
		pod.Labels = map[string]string{"app": "shop"}
		term := corev1.PodAffinityTerm{TopologyKey: "host", LabelSelector: metav1.SetAsLabelSelector(pod.Labels)}
		pod.Spec.Affinity = &corev1.Affinity{PodAffinity: &corev1.PodAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{term}}}
		must(t, api.Tracker().Add(pod))
		c := &pairedClaim{used: true, View: standby.View{Now: now, Claim: "shop/" + name, Mode: standby.Auto, Node: "a", Machines: machines}}
		if states[i] != "" {
			c.Records = []standby.Record{{Pair: standby.Pair{ID: name, Claim: c.Claim, Primary: "a", Standby: "c"}, Stamp: standby.Stamp{State: states[i]}}}
			machines["a"].Sources[name] = standby.Source{}
			machines["c"].Replicas[name] = standby.Replica{Current: now}
		}
		seen.claims = append(seen.claims, c)
	}
	objects, err := scheduling.Read(t.Context(), api)
	must(t, err)
	seen.fitPods(t.Context(), objects)
	return seen
}

func TestInseparablePodsArmAndFailOverOnlyTogether(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		db, web         standby.State
		arms, failsOver bool
	}{
		{standby.Armed, "", false, false},
		{standby.Free, standby.Free, true, false},
		{standby.Armed, standby.Free, true, false},
		{standby.Free, standby.Armed, true, false},
		{standby.Armed, standby.Armed, true, true},
	} {
		db := observeInseparable(t, c.db, c.web).claims[0]
		arms := db.Assignment(db.Serving().Pair).Auto
		if err := db.CheckFailover(); arms != c.arms || (err == nil) != c.failsOver {
			t.Errorf("%+v: it may arm: %t; %v", c, arms, err)
		}
	}
	web := observeInseparable(t, standby.Free, "").claims[1]
	if web.Misfit("b").Fits() || !web.Misfit("c").Fits() {
		t.Errorf("for the second claim, b has %+v, and c %+v", web.Misfit("b"), web.Misfit("c"))
	}
}
