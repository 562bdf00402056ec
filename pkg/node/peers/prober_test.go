package peers

import (
	"fmt"
	"net/netip"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// proberOf returns a prober for the nodes "0" and "1", which is not running.
func proberOf(ready corev1.ConditionStatus) *Prober {
	nodes := []*corev1.Node{{}, {}}
	for i, n := range nodes {
		n.Name, n.Spec.PodCIDRs = fmt.Sprint(i), []string{fmt.Sprintf("10.42.%d.0/24", i)}
		n.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: fmt.Sprint("192.0.2.", i+1)}}
		n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: ready}}
	}
	p := New(Options{Enabled: true})
	p.setPeers(nodes)
	return p
}

func TestWarnsIfNoReadyNodeEverAnswered(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		ready   corev1.ConditionStatus
		rounds  int
		answers func(probe) []answer
		warns   bool
		message string
	}{
		"all answer":   {"True", 400, always, false, ""},
		"none answers": {"True", 400, never, true, "never got a response from 0, 1"},
		"one answers":  {"True", 400, except(never), false, "never got a response from 1"},
		"first minute": {"True", 240, never, false, ""},
		"all are down": {"Unknown", 400, never, false, ""},
	} {
		p := proberOf(c.ready)
		simulate(t, &p.table, c.rounds, false, c.answers)
		if err := p.CheckAnswers(); (err != nil) != c.warns || p.Message() != c.message {
			t.Errorf("%s: the warning is %v, and the message %q", name, err, p.Message())
		}
	}
}

func TestOnlyOwnPodsAnswerForNode(t *testing.T) {
	t.Parallel()
	p := proberOf("True")
	pod := netip.MustParseAddrPort("10.42.1.7:80")
	p.UsePods(func(string) []Pod { return []Pod{{Address: netip.MustParseAddrPort("192.0.2.9:80")}, {Address: pod}} })
	for node, want := range map[string]netip.AddrPort{"0": {}, "1": pod} {
		if got := p.table.probe(p.table.byName[node]).pod; got != want {
			t.Errorf("the probe of node %s goes to %v, want %v", node, got, want)
		}
	}
}
