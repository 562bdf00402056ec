package drill

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"sigs.k8s.io/knftables"

	"github.com/kelp-project/kelp/pkg/node/network/podlink"
)

const (
	fromPod  = `iifname "` + podlink.Prefix + `*"`
	toPod    = `oifname "` + podlink.Prefix + `*"`
	toTunnel = "udp dport { 8472, 51820, 51821 }" // VXLAN and WireGuard
	// viaService matches kube-proxy's mark for connections to Services that do not come from a pod.
	// The endpoints of a Service can be anywhere.
	viaService = "meta mark & 0x4000 != 0"
	replies    = "ct direction reply accept"
	neighbors  = "icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept"
	refuse     = "reject with icmpx type admin-prohibited"
	// componentPorts have the API, health checks and metrics of the kubelet and the other components.
	componentPorts = "10248-10259"
)

// chain is a base chain, which has the name of its hook.
type chain struct {
	hook  knftables.BaseChainHook
	rules []string
}

// chains returns the rules. The machine itself stays connected: it reads the bucket and pulls images,
// and the user needs SSH.
func (f Firewall) chains() []chain {
	own := f.apiPort
	return []chain{
		{knftables.ForwardHook, slices.Concat(
			[]string{replies},
			matching(toPod, "saddr", f.drill.Original, refuse),
			[]string{toPod + " accept"},
			f.confine(fromPod, refuse),
		)},
		{knftables.InputHook, slices.Concat(
			[]string{`iifname "lo" accept`, replies, neighbors, fmt.Sprintf("%s tcp dport { %d, %s } accept", fromPod, own, componentPorts)},
			f.confine(fromPod, refuse), // a resolver or a proxy on the machine leads outside
			// The addresses of agents behind NAT, and of those that joined later, are unknown.
			[]string{toCluster(own) + " reject with tcp reset", toTunnel + " drop"},
		)},
		{knftables.OutputHook, slices.Concat(
			[]string{`oifname "lo" accept`, replies},
			matching(toCluster(f.drill.APIPorts...), "daddr", f.drill.Original, refuse),
			matching(toTunnel, "daddr", f.drill.Original, refuse),
		)},
		// Only this hook knows the interface of a local packet after its translation.
		{knftables.PostroutingHook, slices.Concat(
			[]string{`oifname "lo" accept`, toPod + " accept", replies},
			matching("", "daddr", f.cluster, "drop"), // a router may lead to the original's pods
			f.confine(viaService, "drop"),
		)},
	}
}

// confine returns rules that let matching packets reach only the allowed networks.
func (f Firewall) confine(match, verdict string) []string {
	return slices.Concat(
		matching(match, "daddr", f.drill.Original, verdict),
		matching(match, "daddr", f.drill.Allow, "accept"),
		[]string{match + " " + verdict},
	)
}

// toCluster matches connections to etcd, a kubelet, and the API at one of some ports.
func toCluster(api ...uint16) string {
	var ports []string
	for _, port := range slices.Compact(slices.Sorted(slices.Values(append([]uint16{2379, 2380, 10250}, api...)))) {
		ports = append(ports, strconv.Itoa(int(port)))
	}
	return "tcp dport { " + strings.Join(ports, ", ") + " }"
}

// matching returns a rule for each IP family of some networks. Field is saddr or daddr.
func matching(match, field string, networks []netip.Prefix, verdict string) (rules []string) {
	var four, six []string
	for _, p := range disjoint(networks) {
		if p.Addr().Is4() {
			four = append(four, p.String())
		} else {
			six = append(six, p.String())
		}
	}
	add := func(family string, elements []string) {
		if len(elements) > 0 {
			rules = append(rules, fmt.Sprintf("%s %s %s { %s } %s", match, family, field, strings.Join(elements, ", "), verdict))
		}
	}
	add("ip", four)
	add("ip6", six)
	return rules
}

// disjoint returns the networks that no other one contains. nft rejects a set with overlaps.
func disjoint(networks []netip.Prefix) (kept []netip.Prefix) {
	largestFirst := func(a, b netip.Prefix) int { return cmp.Compare(a.Bits(), b.Bits()) }
	for _, p := range slices.SortedStableFunc(slices.Values(networks), largestFirst) {
		if !slices.ContainsFunc(kept, p.Overlaps) {
			kept = append(kept, p.Masked())
		}
	}
	return kept
}
