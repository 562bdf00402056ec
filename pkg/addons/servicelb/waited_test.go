package servicelb

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// waitedFor adds the record of earlier waits to the status.
func waitedFor(record string) func(*corev1.Service) {
	return func(s *corev1.Service) {
		s.Status.Conditions = []metav1.Condition{{Type: "kelp.io/WaitedForPorts", Status: metav1.ConditionTrue, Message: record}}
	}
}

func recordIn(status corev1.ServiceStatus) string {
	condition := meta.FindStatusCondition(status.Conditions, conditionWaited)
	if condition == nil {
		return ""
	}
	return condition.Message
}

func TestServiceThatWaitedGivesTheAddressBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(t, service("git", 0, 22), service("web", 0, 80))
		for _, step := range []struct {
			name              string
			listens, response int
			newLeader         bool
			git               int // number of addresses
		}{
			{name: "the daemon runs", listens: 22},
			{name: "it has stopped", listens: 1, git: 1},
			{name: "it runs again", listens: 22},
			{name: "a process needs the port of the other Service", listens: 80, git: 1},
			{name: "the node is silent", response: http.StatusBadGateway, newLeader: true, git: 1},
			{name: "kelp starts before the daemon", listens: 1, newLeader: true, git: 1},
			{name: "the daemon follows", listens: 22},
			{name: "the node is silent while the daemon runs", response: http.StatusBadGateway},
			{name: "the daemon stops again", listens: 1, newLeader: true, git: 1},
			{name: "it starts before kelp", listens: 22, newLeader: true},
		} {
			w.taken, w.status = step.listens, step.response
			if step.newLeader {
				w.settled, w.reports.last = settled{}, nil
			}
			for range 2 { // the second pass sees the written status
				if again, _ := w.syncOnce(t); !again {
					t.Fatalf("%s: the controller stops asking the node", step.name)
				}
				git, web := w.service(t, "git").Status.LoadBalancer.Ingress, w.service(t, "web").Status.LoadBalancer.Ingress
				if len(git) != step.git || len(web) != 1 {
					t.Fatalf("%s: the Service that waited has %v, and the other one %v", step.name, git, web)
				}
			}
		}
	})
}

func TestOnlyThePortAndNodeOfAWaitAreGivenBack(t *testing.T) {
	t.Parallel()
	const one, two, shared = "10.0.0.1", "10.0.0.2", "192.0.2.1"
	ssh, dns := Port{22, corev1.ProtocolTCP}, Port{22, corev1.ProtocolUDP}
	both := has(22, one, two, shared)
	hasUDP := func(s *corev1.Service) {
		both(s)
		for _, i := range s.Status.LoadBalancer.Ingress {
			i.Ports[0].Protocol = corev1.ProtocolUDP
		}
	}
	for name, c := range map[string]struct {
		service         *corev1.Service
		process, pod    Port // on the first node
		addresses, want string
	}{
		"the same node":           {service("s", 0, 22, both, waitedFor("22/TCP=one")), ssh, Port{}, two + " " + shared, "22/TCP=one"},
		"both IP families":        {service("s", 0, 22, dual, both, has(22, "fd00::1"), waitedFor("22/TCP=one")), ssh, Port{}, two + " " + shared, "22/TCP=one"},
		"UDP":                     {service("s", 0, 22, udp, hasUDP, waitedFor("22/UDP=one")), dns, Port{}, two + " " + shared, "22/UDP=one"},
		"all nodes":               {service("s", 0, 22, both, waitedFor("22/TCP=*")), ssh, Port{}, two + " " + shared, "22/TCP=*"},
		"a pod hides the process": {service("s", 0, 22, both, waitedFor("22/TCP=one")), ssh, ssh, two + " " + shared, "22/TCP=one"},
		"only a pod":              {service("s", 0, 22, both, waitedFor("22/TCP=one")), Port{}, ssh, one + " " + two + " " + shared, "22/TCP=one"},
		"another node":            {service("s", 0, 22, both, waitedFor("22/TCP=two")), ssh, Port{}, one + " " + two + " " + shared, "22/TCP=two"},
		"another protocol":        {service("s", 0, 22, both, waitedFor("22/TCP=one")), dns, Port{}, one + " " + two + " " + shared, "22/TCP=one"},
		"a former port and node":  {service("s", 0, 22, both, waitedFor("23/TCP=one 22/TCP=gone")), ssh, Port{}, one + " " + two + " " + shared, ""},
		"a further address":       {service("s", 0, 22, dual, both), ssh, Port{}, one + " " + two + " " + shared, ""},
		"a new node behind NAT":   {service("s", 0, 22, has(22, two, shared)), ssh, Port{}, two + " " + shared, "22/TCP=one"},
	} {
		users := inUse{c.pod: "pod shop/web"}
		users.add(c.process, "a process")
		d := decide(view{
			services: []*corev1.Service{c.service},
			nodes: []*corev1.Node{
				labelled(node("one", "InternalIP="+one, "InternalIP=fd00::1", "ExternalIP="+shared), ExternalIPLabel, "allowed"),
				labelled(node("two", "InternalIP="+two, "ExternalIP="+shared), ExternalIPLabel, "allowed"),
			},
			reports:   map[string]inUse{"one": users, "two": {}},
			listening: map[string][]Port{"one": {c.process}},
		})[c.service]
		status, _ := statusOf(c.service, d)
		if !slices.Equal(d.addresses, strings.Fields(c.addresses)) || recordIn(status) != c.want {
			t.Errorf("%s: addresses %v and record %q, want %s and %q", name, d.addresses, recordIn(status), c.addresses, c.want)
		}
	}
}

func TestRecordOfManyNodesFitsIntoACondition(t *testing.T) {
	t.Parallel()
	waited := waits{}
	for i := range 1000 {
		waited[wait{Port{22, corev1.ProtocolTCP}, fmt.Sprintf("node-%060d", i)}] = true
	}
	var status corev1.ServiceStatus
	setWaited(&status, waited)
	if got := recordIn(status); got != "22/TCP=*" {
		t.Errorf("the record is %.100q", got)
	}
}
