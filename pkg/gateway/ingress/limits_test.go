package ingress

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	networkingv1 "k8s.io/api/networking/v1"
)

// An Ingress of a megabyte must not need all memory of a server or of the gateway pods.
func TestLargeIngressesAreRejected(t *testing.T) {
	t.Parallel()
	ingress := func(rules, paths, hosts, aliases int, host string) *networkingv1.Ingress {
		in := &networkingv1.Ingress{}
		in.Annotations = map[string]string{nginxPrefix + "server-alias": strings.Repeat("a,", aliases)}
		in.Spec.TLS = []networkingv1.IngressTLS{{Hosts: make([]string, hosts)}}
		for range rules {
			in.Spec.Rules = append(in.Spec.Rules, networkingv1.IngressRule{Host: host, IngressRuleValue: networkingv1.IngressRuleValue{
				HTTP: &networkingv1.HTTPIngressRuleValue{Paths: make([]networkingv1.HTTPIngressPath, paths)},
			}})
		}
		return in
	}
	for name, c := range map[string]struct {
		in   *networkingv1.Ingress
		want bool
	}{
		"many hosts":                   {ingress(1000, 5, 1000, 0, "a"), false},
		"many paths for several names": {ingress(1, 100, 50, 0, ""), false},
		"all paths for all TLS hosts":  {ingress(1000, 1, 1000, 0, ""), true},
		"all paths for all aliases":    {ingress(1000, 1, 0, 1000, "a"), true},
		"many TLS hosts":               {ingress(0, 0, 20000, 0, ""), true},
	} {
		if got := tooLarge(c.in); got != c.want {
			t.Errorf("%s: too large: %t", name, got)
		}
	}
}

func TestLargeAnnotationsAreRejected(t *testing.T) {
	t.Parallel()
	if s := newSite(t, ingressWith("kelp", "n/rewrite-target: /"+strings.Repeat("$1", 1000), "Specific /(.*) web")); !strings.Contains(s.problems, "groups") {
		t.Error("the new path can be a thousand times as long")
	}
	many := slices.Repeat([]string{"Prefix /a web"}, 500)
	if s := newSite(t, ingressWith("kelp", "n/configuration-snippet: '"+strings.Repeat("add_header a b;", 400)+"'", many...)); !strings.Contains(s.problems, "too long") {
		t.Errorf("each path has a copy of a long snippet: %q", s.problems)
	}
	large := middleware("m", "headers: {referrerPolicy: "+strings.Repeat("a", 100_000)+"}")
	if s := newSite(t, ingressRoute("", slices.Repeat([]string{"Host('a.test') -> web, middlewares: [{name: m}]"}, 50)...)+large); !strings.Contains(s.problems, "too large") {
		t.Errorf("each route has a copy of a large Middleware: %q", s.problems)
	}
	var denied []string
	for i := range 200 {
		denied = append(denied, fmt.Sprintf("2001:db8:%x::1", i))
	}
	if list, err := allowedSources(nil, denied); err == nil {
		t.Errorf("%d networks are allowed", len(list))
	}
	if _, problems := compileWith(t, map[string]string{"server-alias": "www.example.com, é"}); !strings.Contains(problems, `"é" is not a host name`) || strings.Contains(problems, "www") {
		t.Errorf("an invalid name would prevent certificates: %s", problems)
	}
}
