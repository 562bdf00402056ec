package proxy

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/pkg/internal/nettest"
)

func (passedSlices) OnServiceAdd(*corev1.Service)         {}
func (passedSlices) OnServiceUpdate(_, _ *corev1.Service) {}

func TestOnlyEndpointThatEndedOnAvoidedNodeIsGone(t *testing.T) {
	t.Parallel()
	old := sliceOf("db IPv4 sql lost")
	terminating := old.DeepCopy()
	terminating.Endpoints[0].Conditions = discoveryv1.EndpointConditions{Ready: new(false), Terminating: new(true)}
	unready := old.DeepCopy()
	unready.Endpoints[0].Conditions.Ready = new(false)
	replacement := sliceOf("db IPv4 sql alive")
	replacement.Endpoints[0].Addresses = []string{"10.42.1.2"}
	lose := func(s *steering) { s.setAvoided(sets.New("lost")) }
	for name, c := range map[string]struct {
		events func(*steering)
		gone   bool
	}{
		"deleted on a dead node": {func(s *steering) { lose(s); s.OnEndpointSliceAdd(terminating) }, true},
		"gone after a reboot":    {func(s *steering) { lose(s); s.setAvoided(nil); s.OnEndpointSliceDelete(old) }, true},
		"only not ready":         {func(s *steering) { lose(s); s.OnEndpointSliceAdd(unready) }, false},
		"left a healthy node":    {func(s *steering) { s.OnEndpointSliceDelete(old) }, false},
	} {
		s := newSteering(passedSlices{endpoints: map[string]int{}})
		s.OnServiceAdd(&corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: "db"}})
		s.OnEndpointSliceAdd(old)
		c.events(s)
		if gone := s.stale(false).gone; len(gone) > 0 {
			t.Errorf("%s: %v is gone before another pod can reset its connections", name, gone)
		}
		s.OnEndpointSliceAdd(replacement)
		if gone := s.stale(true).gone.Has(netip.MustParseAddrPort("10.42.0.2:80")); gone != c.gone || len(s.stale(true).gone) > 0 {
			t.Errorf("%s: gone: %t, and after the last sweep %v", name, gone, s.stale(true).gone)
		}
	}
}

func TestPodOfHeadlessServiceIsGoneOnceDeletedOnAvoidedNode(t *testing.T) {
	t.Parallel()
	cidrs := map[string]string{"lost": "10.42.0.0/24", "alive": "10.42.1.0/24"}
	h := headless{doubts: map[netip.Addr]doubt{}}
	h.inPodCIDR = func(node string, a netip.Addr) bool { return netip.MustParsePrefix(cidrs[node]).Contains(a) }
	untrue := sliceOf("tenant IPv4 web lost")
	untrue.Endpoints[0].Addresses = []string{"10.42.1.3"}
	onHost := sliceOf("agent IPv4 metrics lost")
	onHost.Endpoints[0].Addresses = []string{"192.0.2.1"}
	healthy := sliceOf("cache IPv4 redis alive")
	healthy.Endpoints[0].Addresses = []string{"10.42.1.2"}
	all := []*discoveryv1.EndpointSlice{sliceOf("db IPv4 sql lost"), onHost, healthy, untrue}
	if gone := h.gone(all, sets.New("lost"), time.Now()); len(gone) > 0 {
		t.Errorf("%v is gone while it is listed", gone)
	}
	if gone := h.gone(nil, sets.New("lost"), time.Now()); !gone.Equal(sets.New(netip.MustParseAddr("10.42.0.2"))) {
		t.Errorf("%v is gone, want the pod of the lost node", gone)
	}
}

func TestUDPFlowToNewAddressOfServiceMustLeadToEndpoint(t *testing.T) {
	t.Parallel()
	s := newSteering(passedSlices{endpoints: map[string]int{}})
	service := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: "dns"}}
	service.Spec.Ports = []corev1.ServicePort{{Protocol: corev1.ProtocolUDP, Port: 53}}
	s.OnServiceAdd(service)
	s.OnEndpointSliceAdd(sliceOf("dns IPv4 dns alive"))
	addressed := service.DeepCopy()
	addressed.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: "192.0.2.1"}}
	s.OnServiceUpdate(service, addressed)
	f := filter{stale: s.stale(false)}
	for endpoint, want := range map[string]bool{"10.42.0.2": false, "10.42.0.9": true, "192.0.2.1": true} {
		flow := &netlink.ConntrackFlow{
			Forward: netlink.IPTuple{Protocol: syscall.IPPROTO_UDP, DstIP: net.ParseIP("192.0.2.1"), DstPort: 53},
			Reverse: netlink.IPTuple{SrcIP: net.ParseIP(endpoint)},
		}
		if got := f.MatchConntrackFlow(flow); got != want {
			t.Errorf("the flow to %s is removed: %t", endpoint, got)
		}
	}
}

func TestUDPFlowToReleasedAddressMustLeadToHost(t *testing.T) {
	t.Parallel()
	for _, conflict := range []metav1.ConditionStatus{metav1.ConditionTrue, metav1.ConditionFalse} {
		s := newSteering(passedSlices{endpoints: map[string]int{}})
		before := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: "dns"}}
		before.Spec.Ports = []corev1.ServicePort{{Protocol: corev1.ProtocolUDP, Port: 53}}
		before.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: "192.0.2.1"}, {IP: "192.0.2.2"}}
		s.OnServiceAdd(before)
		after := before.DeepCopy()
		after.Status.LoadBalancer.Ingress = after.Status.LoadBalancer.Ingress[1:]
		after.Status.Conditions = []metav1.Condition{{Type: corev1.LoadBalancerPortsError, Status: conflict}}
		s.OnServiceUpdate(before, after)
		f := filter{stale: s.stale(true)}
		for _, c := range []struct {
			address, endpoint string
			removed           bool
		}{
			{"192.0.2.1", "10.42.0.2", conflict == metav1.ConditionTrue},
			{"192.0.2.1", "192.0.2.1", false},
			{"192.0.2.2", "10.42.0.2", false},
		} {
			flow := &netlink.ConntrackFlow{
				Forward: netlink.IPTuple{Protocol: syscall.IPPROTO_UDP, DstIP: net.ParseIP(c.address), DstPort: 53},
				Reverse: netlink.IPTuple{SrcIP: net.ParseIP(c.endpoint)},
			}
			if got := f.MatchConntrackFlow(flow); got != c.removed {
				t.Errorf("conflict %s: the flow through %s to %s is removed: %t", conflict, c.address, c.endpoint, got)
			}
		}
		if left := s.stale(true); !left.empty() {
			t.Errorf("after the last sweep, %v is stale", left)
		}
	}
}

func TestIdleClientOfPodThatIsGoneGetsReset(t *testing.T) {
	if !nettest.Isolate(t, "nft", "ip") {
		return
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	run := func(script string) {
		t.Helper()
		if out, err := exec.CommandContext(t.Context(), "sh", "-ec", script).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	for _, c := range []struct{ family, client, service, old, replacement string }{
		{"ip", "192.0.2.1", "192.0.2.80", "192.0.2.2", "192.0.2.3"},
		{"ip6", "2001:db8::1", "2001:db8::80", "2001:db8::2", "2001:db8::3"},
	} {
		leadTo := func(pod string) {
			run("nft 'add table " + c.family + " t; add chain " + c.family + " t out { type nat hook output priority 0; }; flush chain " + c.family + " t out; " +
				"add rule " + c.family + " t out " + c.family + " daddr " + c.service + " dnat to " + pod + "'")
		}
		run("ip link set lo up; for a in " + c.client + " " + c.old + " " + c.replacement + "; do ip address add $a dev lo; done; ip route add " + c.service + " dev lo")
		leadTo(c.old)
		pod, err := net.Listen("tcp", net.JoinHostPort(c.old, "5432"))
		must(err)
		defer pod.Close()
		client, err := (&net.Dialer{KeepAlive: -1, LocalAddr: &net.TCPAddr{IP: net.ParseIP(c.client)}}).Dial("tcp", net.JoinHostPort(c.service, "5432"))
		must(err)
		defer client.Close()

		leadTo(c.replacement)
		f := filter{stale: stale{gone: sets.New(netip.MustParseAddrPort(pod.Addr().String()))}, ended: sets.New[connection]()}
		must(f.remove())
		if len(f.ended) != 1 {
			t.Fatalf("the connections that have ended are %v", f.ended)
		}
		must(prompt(t.Context(), f.ended))
		must(client.SetDeadline(time.Now().Add(time.Minute)))
		if _, err := io.ReadAll(client); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("%s: the client got %v", c.family, err)
		}

		direct, err := (&net.Dialer{KeepAlive: -1, LocalAddr: &net.TCPAddr{IP: net.ParseIP(c.client)}}).Dial("tcp", pod.Addr().String())
		must(err)
		defer direct.Close()
		// The pod ends without a word, and its address leads elsewhere.
		run("nft 'add table inet mute; add chain inet mute out { type filter hook output priority -400; }; add rule inet mute out tcp sport 5432 drop'")
		must(pod.Close())
		run("ip address del " + c.old + " dev lo; nft delete table inet mute")
		must(endDirect(t.Context(), sets.New(netip.MustParseAddr(c.old))))
		must(direct.SetDeadline(time.Now().Add(time.Minute)))
		if _, err := io.ReadAll(direct); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("%s: the client of a headless Service got %v", c.family, err)
		}
		run("test -z \"$(ip route show table all " + c.old + ")\"")
	}
}
