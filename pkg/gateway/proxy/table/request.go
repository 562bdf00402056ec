package table

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// Sources are the addresses of some clients.
type Sources []netip.Prefix

// ParseSources parses CIDRs.
func ParseSources(cidrs []string) (Sources, error) {
	var sources Sources
	for _, text := range cidrs {
		prefix, err := netip.ParsePrefix(text)
		if err != nil {
			return nil, fmt.Errorf("source %q is not a CIDR", text)
		}
		sources = append(sources, prefix)
	}
	return sources, nil
}

// Contains reports whether a request is from one of the addresses.
func (s Sources) Contains(r *http.Request) bool {
	client, err := netip.ParseAddrPort(r.RemoteAddr)
	return err == nil && slices.ContainsFunc(s, func(p netip.Prefix) bool { return p.Contains(client.Addr().Unmap().WithZone("")) })
}

// requestCondition is a compiled routing.RequestCondition.
type requestCondition struct {
	routing.RequestCondition
	sources Sources
	pattern *routing.Expression
}

func newRequestCondition(from routing.RequestCondition) (c requestCondition, err error) {
	c.RequestCondition = from
	if c.sources, err = ParseSources(from.Sources); err == nil {
		c.pattern, err = routing.CompileExpression(from.Pattern, false)
	}
	return c, err
}

func (c *requestCondition) accepts(r *request) bool {
	var values []string
	switch c.Part {
	case routing.PartHost:
		values = []string{NameOf(r.Host)}
	case routing.PartPath:
		values = []string{r.path}
	case routing.PartMethod:
		values = []string{r.Method}
	case routing.PartHeader:
		values = r.Header.Values(c.Name)
	case routing.PartQuery:
		values = r.URL.Query()[c.Name]
	default:
		return c.sources.Contains(r.Request) != c.Not
	}
	return slices.ContainsFunc(values, func(v string) bool { return r.matches(c.pattern, v) }) != c.Not
}
