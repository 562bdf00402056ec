package networkpolicy

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/knftables"
	"sigs.k8s.io/yaml"

	"github.com/kelp-project/kelp/pkg/internal/golden"
)

// cluster returns two namespaces with a few pods, some of them on this node.
func cluster() *state {
	ip := func(texts ...string) (list []netip.Addr) {
		for _, text := range texts {
			list = append(list, netip.MustParseAddr(text))
		}
		return list
	}
	web := []Port{{"web", corev1.ProtocolTCP, 8080}, {"dns", corev1.ProtocolUDP, 5353}}
	s := newState(families)
	s.setLabels("shop", labels.Set{"team": "a"})
	s.setLabels("tools", labels.Set{"team": "b"})
	for _, p := range []*Pod{
		{Namespace: "shop", Name: "front", Labels: map[string]string{"app": "front"}, IPs: ip("10.42.0.10", "fd42::10"), Ports: web, Local: true},
		{Namespace: "shop", Name: "back", Labels: map[string]string{"app": "back"}, IPs: ip("10.42.0.11"), Ports: []Port{{"web", corev1.ProtocolTCP, 9090}}, Local: true},
		{Namespace: "shop", Name: "elsewhere", Labels: map[string]string{"app": "front"}, IPs: ip("10.42.1.10", "fd42:1::10"), Ports: web},
		{Namespace: "tools", Name: "probe", Labels: map[string]string{"app": "probe"}, IPs: ip("10.42.1.20"), Ports: web},
		{Namespace: "tools", Name: "starting", Labels: map[string]string{"app": "probe"}, Local: true},
	} {
		s.setKnownPod(p.Namespace, p.Name, p)
	}
	return s
}

// policyOf parses a policy in YAML, with the API server's defaults.
func policyOf(t testing.TB, text string) *networkingv1.NetworkPolicy {
	t.Helper()
	p := &networkingv1.NetworkPolicy{}
	if err := yaml.UnmarshalStrict([]byte(text), p); err != nil {
		t.Fatal(err)
	}
	if len(p.Spec.PolicyTypes) == 0 {
		p.Spec.PolicyTypes = []networkingv1.PolicyType{networkingv1.PolicyTypeIngress}
		if len(p.Spec.Egress) > 0 {
			p.Spec.PolicyTypes = append(p.Spec.PolicyTypes, networkingv1.PolicyTypeEgress)
		}
	}
	return p
}

// dump returns the table. The fake rejects references to missing objects.
func dump(t *testing.T, s *state) string {
	t.Helper()
	nft := knftables.NewFake(knftables.InetFamily, tableName)
	for range 2 { // the second time it replaces the table
		s.table.invalidate()
		if err := s.update().write(t.Context(), nft); err != nil {
			t.Fatal(err)
		}
	}
	return nft.Dump()
}

const denyAll = `{metadata: {namespace: shop, name: deny-all}, spec: {podSelector: {}, policyTypes: [Ingress, Egress]}}`

func TestGolden(t *testing.T) {
	t.Parallel()
	for name, policies := range map[string][]string{
		"none":     nil,
		"deny-all": {denyAll},
		// A policy of another namespace, and one that selects only pods of other nodes.
		"not-ours": {
			`{metadata: {namespace: empty, name: deny}, spec: {podSelector: {}}}`,
			`{metadata: {namespace: tools, name: deny}, spec: {podSelector: {matchLabels: {app: nothing}}}}`,
		},
		"peers": {denyAll, `
metadata: {namespace: shop, name: peers}
spec:
  podSelector: {matchLabels: {app: front}}
  ingress:
  - from:
    - podSelector: {matchLabels: {app: back}}
    - namespaceSelector: {matchLabels: {team: b}}
      podSelector: {matchExpressions: [{key: app, operator: In, values: [probe]}]}
    - ipBlock: {cidr: 192.0.2.0/24, except: [192.0.2.16/28, 192.0.2.1/32]}
    - ipBlock: {cidr: "2001:db8::/32"}
  - from: [{namespaceSelector: {matchLabels: {team: c}}}]
`},
		"ports": {`
metadata: {namespace: shop, name: ports}
spec:
  podSelector: {}
  ingress:
  - ports: [{port: 80}, {protocol: UDP}, {port: 8000, endPort: 8010}, {protocol: SCTP, port: 7}, {port: web}, {port: dns, protocol: UDP}, {port: missing}]
  - from: [{podSelector: {matchLabels: {app: back}}}]
    ports: [{port: web}, {port: 81}]
`},
		"egress": {`
metadata: {namespace: shop, name: egress}
spec:
  podSelector: {matchLabels: {app: front}}
  policyTypes: [Egress]
  egress:
  - to: [{namespaceSelector: {}}]
    ports: [{port: 53, protocol: UDP}, {port: web}]
  - to: [{ipBlock: {cidr: 0.0.0.0/0}}]
    ports: [{port: web}, {port: 443}]
  - ports: [{port: dns, protocol: UDP}]
`},
		"all-allowed": {`{metadata: {namespace: shop, name: all}, spec: {podSelector: {}, ingress: [{}], egress: [{}], policyTypes: [Ingress, Egress]}}`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := cluster()
			for _, text := range policies {
				s.setPolicy(policyOf(t, text))
			}
			golden.Check(t, name+".nft", []byte(dump(t, s)))
		})
	}
}

// nft accepts the longest names of policies, and long names with the same beginning stay different.
func TestLongNames(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("n", 253)
	a, b := chainName("ingress", "shop", long+"a"), chainName("ingress", "shop", long+"b")
	if a == b || len(a) > nameLimit {
		t.Errorf("%s and %s", a, b)
	}
	s := cluster()
	s.setPolicy(policyOf(t, `
metadata: {namespace: shop, name: `+long+`}
spec: {podSelector: {}, ingress: [{from: [{podSelector: {}}], ports: [{port: web}]}]}
`))
	dump(t, s)
}

func TestPodsAreIsolatedBeforeTheAPIKnowsThem(t *testing.T) {
	t.Parallel()
	pod := &Pod{Namespace: "shop", Name: "new", Labels: map[string]string{"app": "front"}, IPs: []netip.Addr{netip.MustParseAddr("10.42.0.12")}, Local: true}
	s := cluster()
	s.setPolicy(policyOf(t, denyAll))
	expect := func(when string, isolated bool, waiting int) {
		t.Helper()
		if got := strings.Contains(dump(t, s), "ingress-pods-4 { 10.42.0.12 : goto"); got != isolated || len(s.waiting) != waiting {
			t.Errorf("%s: isolated is %v, %d pods wait", when, got, len(s.waiting))
		}
	}
	s.setWaitingPod("sandbox", pod)
	expect("before the API knows it", true, 1)
	s.setKnownPod("shop", "new", &Pod{Namespace: "shop", Name: "new"})
	expect("the API knows no address of it", true, 1)
	known := *pod
	s.setKnownPod("shop", "new", &known)
	expect("the API knows it", true, 0)
	s.setKnownPod("shop", "new", nil)
	expect("the API has deleted it", false, 0)
	s.setWaitingPod("sandbox", pod)
	s.deleteWaitingPod("sandbox")
	expect("it was removed before the API knew it", false, 0)
}

// No policy of 8 KB creates more than a few hundred rules.
func TestSmallPoliciesMakeFewRules(t *testing.T) {
	t.Parallel()
	repeat := func(format string, length int) string {
		var text strings.Builder
		for i := 0; text.Len() < length; i++ {
			fmt.Fprintf(&text, format, i)
		}
		return text.String()
	}
	for name, rules := range map[string]string{
		"many rules":               "ingress: [" + repeat(`{"ports":[{"port":%d}]},`, 8000) + "]",
		"equal rules":              "ingress: [" + strings.Repeat("{},", 2600) + "]",
		"ranges and ports":         "ingress: [{from: [" + repeat(`{"ipBlock":{"cidr":"10.0.%d.0/28"}},`, 4000) + "], ports: [" + repeat(`{"port":%d},`, 4000) + "]}]",
		"selectors and ports":      "ingress: [{from: [" + repeat(`{"podSelector":{"matchLabels":{"a":"%d"}}},`, 4000) + "], ports: [" + repeat(`{"port":%d},`, 4000) + "]}]",
		"selectors and port names": "egress: [{to: [" + repeat(`{"podSelector":{"matchLabels":{"a":"%d"}}},`, 4000) + "], ports: [" + repeat(`{"port":"p%d"},`, 4000) + "]}]",
		"selectors and protocols":  "ingress: [{from: [" + repeat(`{"podSelector":{"matchLabels":{"a":"%d"}}},`, 8000) + "], ports: [{protocol: TCP}, {protocol: UDP}, {protocol: SCTP}, {port: web}]}]",
		"exceptions":               "ingress: [{from: [{ipBlock: {cidr: 10.0.0.0/8, except: [" + repeat(`"10.0.%d.0/28",`, 3500) + "]}}]}]",
	} {
		policy := compile(policyOf(t, "{metadata: {namespace: a, name: a}, spec: {podSelector: {}, policyTypes: [Ingress, Egress], "+rules+"}}"), []family{ipv4})
		count := 0
		for _, d := range policy.directions {
			for _, chain := range d.rules {
				count += len(chain)
			}
		}
		if count == 0 || count > 400 {
			t.Errorf("%s: %d rules", name, count)
		}
	}
}
