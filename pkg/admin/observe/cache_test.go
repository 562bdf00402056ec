package observe

import (
	"context"
	"net/netip"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/node/podsockets"
)

// It replaces the table, so it does not run in parallel.
func TestGoodResultIsUsedAgain(t *testing.T) {
	reads := 0
	fault := ""
	all := sources
	defer func() { sources = all }()
	defer recent.Clear()
	sources = []source{{name: "dns", scopes: verdicts, stage: withReach, maxAge: probeAge, read: func(_ context.Context, _ Evidence, found *Evidence) {
		reads++
		found.DNS.Err = fault
	}}}
	start := time.Now()
	for _, step := range []struct {
		name        string
		age         time.Duration
		fault, want string
		reads       int
	}{
		{"the first pass reads", 0, "", "", 1},
		{"a recent result hides a fault", time.Minute, "timeout", "", 1},
		{"an old result is replaced", probeAge, "timeout", "timeout", 2},
		{"a fault is read again", probeAge, "", "", 3},
	} {
		fault = step.fault
		e := Evidence{Scope: ForDaemon, Server: true, Now: start.Add(step.age)}
		e.options.Blames = func(e Evidence, _ Source) bool { return e.DNS.Err != "" }
		kept := e.recentResults()
		e.add(e.start(t.Context(), withReach, kept)())
		e.addKept(t.Context(), kept)
		if e.DNS.Err != step.want || reads != step.reads {
			t.Errorf("%s: got the error %q after %d reads", step.name, e.DNS.Err, reads)
		}
	}
}

func TestSocketsAreReadAgainUnlessServicesWork(t *testing.T) {
	t.Parallel()
	labels := map[string]string{"app": "broker"}
	ready := corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}}
	var e Evidence
	e.Cluster.Pods = []corev1.Pod{{ObjectMeta: metav1.ObjectMeta{UID: "1", Labels: labels}, Status: ready}}
	e.Cluster.Services = []corev1.Service{{Spec: corev1.ServiceSpec{Type: corev1.ServiceTypeNodePort, Selector: labels, Ports: []corev1.ServicePort{{Port: 1883}}}}}
	if !lacksSockets(e) {
		t.Error("the node of a new pod is not asked")
	}
	for address, isReadAgain := range map[string]bool{"0.0.0.0:1883": false, "127.0.0.1:1883": true} {
		e.Sockets = map[types.UID]PodSockets{"1": {Seen: true, Listening: podsockets.Listening{TCP: []netip.AddrPort{netip.MustParseAddrPort(address)}}}}
		if lacksSockets(e) != isReadAgain {
			t.Errorf("with a socket at %s, reading again is not %t", address, isReadAgain)
		}
	}
}
