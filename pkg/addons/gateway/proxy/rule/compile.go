package rule

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/netip"

	"github.com/kelp-project/kelp/pkg/addons/gateway/proxy/backend"
	"github.com/kelp-project/kelp/pkg/addons/gateway/proxy/table"
	"github.com/kelp-project/kelp/pkg/addons/gateway/routing"
)

// Compiler creates the handlers of rules.
type Compiler struct {
	Services *backend.Services
	Clients  *backend.Clients
	// Certificate returns a certificate for backends by the name of its Secret, or nil.
	Certificate func(name string) *tls.Certificate
	Mirrors     *Mirrors
}

// rule is the handler of a rule.
type rule struct {
	*routing.Rule
	sources  []netip.Prefix
	users    *users
	filters  filters
	backends []*target
	weights  uint32 // sum
	mirrors  *Mirrors
}

// target is a backend of a rule.
type target struct {
	weight  uint32
	status  int // of the response if the backend is invalid
	filters filters
	up      *backend.Upstream
	// external is set for Services of type ExternalName.
	external bool
	*forwarder
}

// Compile returns a handler for each rule of a route. Errors are about rules that respond with the
// status 500.
func (c *Compiler) Compile(r *routing.Route) ([]table.Handler, error) {
	handlers := make([]table.Handler, len(r.Rules))
	var failed []error
	for i := range r.Rules {
		compiled, err := c.rule(&r.Rules[i])
		if err != nil {
			failed = append(failed, fmt.Errorf("rule %d: %w", i+1, err))
			compiled = &rule{Rule: &routing.Rule{Status: http.StatusInternalServerError}}
		}
		handlers[i] = compiled
	}
	return handlers, errors.Join(failed...)
}

func (c *Compiler) rule(from *routing.Rule) (*rule, error) {
	r := &rule{Rule: from, mirrors: c.Mirrors}
	for _, text := range from.AllowedSources {
		prefix, err := netip.ParsePrefix(text)
		if err != nil {
			return nil, fmt.Errorf("allowed source %q is not a CIDR", text)
		}
		r.sources = append(r.sources, prefix)
	}
	var err error
	if from.BasicAuth != nil {
		if r.users, err = newUsers(from.BasicAuth); err != nil {
			return nil, err
		}
	}
	if r.filters, err = c.filters(from.Filters); err != nil {
		return nil, err
	}
	for i := range from.Backends {
		t, err := c.target(from, &from.Backends[i])
		if err != nil {
			return nil, fmt.Errorf("backend %s/%s: %w", from.Backends[i].Namespace, from.Backends[i].Service, err)
		}
		t.forwardTo(&r.filters)
		r.weights += t.weight
		r.backends = append(r.backends, t)
	}
	return r, nil
}

func (c *Compiler) target(from *routing.Rule, b *routing.Backend) (*target, error) {
	t := &target{weight: uint32(max(b.Weight, 0)), status: b.Status, external: b.Address != ""} //nolint:gosec // not negative
	if b.Status != 0 {
		return t, nil
	}
	var certificate *tls.Certificate
	if b.TLS != nil && b.TLS.ClientCertificate != "" {
		if certificate = c.Certificate(b.TLS.ClientCertificate); certificate == nil {
			return nil, fmt.Errorf("the certificate %s for the backend is missing or invalid", b.TLS.ClientCertificate)
		}
	}
	var err error
	if t.up, err = backend.NewUpstream(c.Services, c.Clients, from, b, certificate); err != nil {
		return nil, err
	}
	if t.filters, err = c.filters(b.Filters); err != nil {
		return nil, err
	}
	return t, nil
}
