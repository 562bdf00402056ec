package gatewayapi

import (
	"slices"
	"testing"

	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
)

func TestCommonHostnames(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		listener string
		route    []gatewayv1.Hostname
		want     []string
		ok       bool
	}{
		{"", nil, nil, true},
		{"a.example.com", nil, []string{"a.example.com"}, true},
		{"", []gatewayv1.Hostname{"a.example.com"}, []string{"a.example.com"}, true},
		{"*.example.com", []gatewayv1.Hostname{"a.example.com", "a.b.example.com", "example.com", "a.example.org"}, []string{"a.example.com", "a.b.example.com"}, true},
		{"a.example.com", []gatewayv1.Hostname{"*.example.com", "*.com"}, []string{"a.example.com"}, true},
		{"*.example.com", []gatewayv1.Hostname{"*.a.example.com", "*.com"}, []string{"*.a.example.com", "*.example.com"}, true},
		{"a.example.com", []gatewayv1.Hostname{"b.example.com"}, nil, false},
	} {
		if got, ok := common((*gatewayv1.Hostname)(&c.listener), c.route); !slices.Equal(got, c.want) || ok != c.ok {
			t.Errorf("%q and %v: got %v, %t", c.listener, c.route, got, ok)
		}
	}
}

func TestHostnamesOverlap(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		a, b []string
		want bool
	}{
		{nil, []string{"a.example.com"}, true},
		{[]string{"*.example.com"}, []string{"b.org", "a.example.com"}, true},
		{[]string{"a.example.com"}, []string{"b.example.com"}, false},
	} {
		if got := overlap(c.a, c.b); got != c.want || overlap(c.b, c.a) != c.want {
			t.Errorf("%v and %v: got %t", c.a, c.b, got)
		}
	}
}
