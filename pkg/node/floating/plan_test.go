package floating

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kelp-project/kelp/pkg/config"
)

func nodesOf(candidates []Candidate) []string {
	var list []string
	for _, c := range candidates {
		list = append(list, c.Node)
	}
	return list
}

func TestNewNodesReplaceNoCandidates(t *testing.T) {
	t.Parallel()
	a := Address{IP: simulatedIP}
	var eligible []Candidate
	for i := range 50 {
		eligible = append(eligible, Candidate{Node: fmt.Sprint("node-", i)})
		next := Choose(a, eligible)
		if len(next) != min(i+1, mostCandidates) || slices.ContainsFunc(a.Candidates, func(c Candidate) bool { return !slices.Contains(nodesOf(next), c.Node) }) {
			t.Fatalf("with %d nodes, the candidates %v became %v", i+1, nodesOf(a.Candidates), nodesOf(next))
		}
		a.Candidates = next
	}
	next := Choose(a, eligible[1:])
	if len(next) != mostCandidates || slices.Contains(nodesOf(next), "node-0") {
		t.Errorf("without node-0, the candidates are %v", nodesOf(next))
	}
	for i := 1; i < len(next); i++ {
		if !outranks(a.IP, next[i-1].Node, next[i].Node) {
			t.Errorf("%v are not sorted by rank", nodesOf(next))
		}
	}
}

func TestAddressesAreSpreadOverTheNodes(t *testing.T) {
	t.Parallel()
	first := map[string]int{}
	for i := range 90 {
		first[Choose(Address{IP: netip.AddrFrom4([4]byte{192, 0, 2, byte(i)})}, []Candidate{{Node: "a"}, {Node: "b"}, {Node: "c"}})[0].Node]++
	}
	if min(first["a"], first["b"], first["c"]) < 15 {
		t.Errorf("highest ranks: %v", first)
	}
}

func TestInvalidReportsAreEmpty(t *testing.T) {
	t.Parallel()
	const format, mac = `{"ranges":["192.0.2.0/24"],"macs":[%s]}`, `"02:00:00:00:00:01"`
	if !parseReport(fmt.Sprintf(format, mac)).Reaches(simulatedIP) {
		t.Error("a valid report is empty")
	}
	for _, text := range []string{"", "{", fmt.Sprintf(format, `"<b>"`), fmt.Sprintf(format, strings.Repeat(mac+",", mostMACs)+mac)} {
		if r := parseReport(text); len(r.Ranges)+len(r.MACs) > 0 {
			t.Errorf("%s is the report %v", text, r)
		}
	}
}

func testConfig() config.Config {
	cfg := config.Default()
	cfg.Node.Name, cfg.API.VirtualAddress = "one", netip.MustParseAddr("192.0.2.5")
	cfg.Network.LoadBalancerAddresses = []config.AddressRange{{Prefix: netip.MustParsePrefix("192.0.2.80/29")}}
	return cfg
}

func TestTargets(t *testing.T) {
	t.Parallel()
	plan := Plan{
		Services: []Address{
			{IP: simulatedIP, Services: []string{"shop/web"}, Candidates: []Candidate{{Node: "one"}}},
			{IP: netip.MustParseAddr("192.0.2.1"), Services: []string{"shop/not-in-the-pool"}, Candidates: []Candidate{{Node: "one"}}},
		},
		Servers: map[string]Report{
			"two":   {Ranges: []netip.Prefix{netip.MustParsePrefix("192.0.2.5/32")}},
			"three": {Ranges: []netip.Prefix{netip.MustParsePrefix("192.0.2.6/32")}}, // the previous setting
		},
	}
	bound := testConfig()
	bound.API.BindAddress = netip.MustParseAddr("192.0.2.10")
	for name, c := range map[string]struct {
		machine        machine
		ready, proxied bool
		want           []string
	}{
		"starting server":         {machineOf(testConfig(), true), false, false, []string{"192.0.2.5 [one two] false", "192.0.2.80 [one] false"}},
		"server without quorum":   {machineOf(testConfig(), true), false, true, []string{"192.0.2.5 [one two] false", "192.0.2.80 [one] true"}},
		"server with one address": {machineOf(bound, true), true, true, []string{"192.0.2.5 [two] true", "192.0.2.80 [one] true"}},
		"agent":                   {machineOf(testConfig(), false), false, true, []string{"192.0.2.80 [one] true"}},
	} {
		c.machine.apiReady = c.ready
		var got []string
		for _, target := range c.machine.targets(state{Plan: plan, Proxied: c.proxied}) {
			got = append(got, fmt.Sprint(target.IP, slices.Sorted(slices.Values(nodesOf(target.Candidates))), target.Able))
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}
