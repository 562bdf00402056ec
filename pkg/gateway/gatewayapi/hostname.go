package gatewayapi

import (
	"slices"
	"strings"

	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
)

// common returns the hostnames that both a listener and a route accept. An empty list accepts all.
func common(listener *gatewayv1.Hostname, route []gatewayv1.Hostname) (names []string, ok bool) {
	of := string(ptr.Deref(listener, ""))
	if len(route) == 0 {
		if of == "" {
			return nil, true
		}
		return []string{of}, true
	}
	for _, hostname := range route {
		name, ok := narrower(of, string(hostname))
		if ok && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names, len(names) > 0
}

// narrower returns the hostname that matches what both match. An empty one matches everything.
func narrower(a, b string) (string, bool) {
	switch {
	case a == b, includes(a, b):
		return b, true
	case includes(b, a):
		return a, true
	}
	return "", false
}

// includes reports whether a wildcard matches all names that another hostname matches.
func includes(wildcard, hostname string) bool {
	suffix, isWildcard := strings.CutPrefix(wildcard, "*")
	return wildcard == "" || isWildcard && strings.HasSuffix(hostname, suffix)
}

// overlap reports whether a request can match both lists.
func overlap(a, b []string) bool {
	return len(a) == 0 || len(b) == 0 || slices.ContainsFunc(a, func(name string) bool {
		return slices.ContainsFunc(b, func(other string) bool {
			_, ok := narrower(name, other)
			return ok
		})
	})
}
