package observe

import (
	"context"
	"net/netip"
	"strings"
)

// absentName is below no search domain, unless that has a wildcard record.
const absentName = "wildcard-check.example.com"

// Wildcard is a search domain of pods below which every name resolves.
type Wildcard struct{ Domain, Address string }

// findWildcard returns the first such domain in a resolv.conf, or the zero value.
func findWildcard(ctx context.Context, resolvConf string, lookup func(ctx context.Context, network, name string) ([]netip.Addr, error)) Wildcard {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	var domains []string
	for line := range strings.Lines(resolvConf) {
		if words := strings.Fields(line); len(words) > 0 && words[0] == "search" {
			domains = words[1:] // the last line counts
		}
	}
	for _, domain := range domains {
		if domain = strings.TrimSuffix(domain, "."); domain == "" {
			continue
		}
		if found, _ := lookup(ctx, "ip", absentName+"."+domain+"."); len(found) > 0 { // an error is the normal result
			return Wildcard{domain, found[0].Unmap().String()}
		}
	}
	return Wildcard{}
}
