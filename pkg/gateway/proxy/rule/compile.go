package rule

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/kelp-project/kelp/pkg/gateway/proxy/backend"
	"github.com/kelp-project/kelp/pkg/gateway/proxy/table"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// Compiler creates the handlers of rules.
type Compiler struct {
	Services *backend.Services
	Clients  *backend.Clients
	// Certificate returns a certificate for backends by the name of its Secret, or nil.
	Certificate func(name string) *tls.Certificate
	Mirrors     *Mirrors
	// AuthTransport returns the connections to a service for authentication.
	AuthTransport func(*routing.BackendTLS) (http.RoundTripper, error)

	limits map[string]*limit // of the current route
}

// rule is the handler of a rule.
type rule struct {
	*routing.Rule
	steps    []step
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
	c.limits = map[string]*limit{}
	common, invalid := c.steps(r.Steps)
	var failed []error
	for i := range r.Rules {
		compiled, err := c.rule(&r.Rules[i], common)
		if err = errors.Join(invalid, err); err != nil {
			failed = append(failed, fmt.Errorf("rule %d: %w", i+1, err))
			compiled = &rule{Rule: &routing.Rule{Status: http.StatusInternalServerError}}
		}
		handlers[i] = compiled
	}
	return handlers, errors.Join(failed...)
}

// stepsOf returns the steps for the fields of a rule, followed by its other steps.
func stepsOf(r *routing.Rule) []routing.Step {
	var list []routing.Step
	if len(r.AllowedSources) > 0 {
		list = append(list, routing.Step{AllowedSources: r.AllowedSources})
	}
	for _, f := range r.Filters {
		if f.CORS != nil { // browsers send preflight requests without credentials
			list = append(list, routing.Step{CORS: f.CORS})
		}
	}
	if r.BasicAuth != nil {
		list = append(list, routing.Step{BasicAuth: r.BasicAuth})
	}
	if r.MaxBodySize > 0 {
		list = append(list, routing.Step{MaxBodySize: r.MaxBodySize})
	}
	return append(list, r.Steps...)
}

// rule compiles a rule. Common are the steps of its route.
func (c *Compiler) rule(from *routing.Rule, common []step) (*rule, error) {
	r := &rule{Rule: from, mirrors: c.Mirrors, steps: slices.Clone(common)}
	if from.RedirectHTTPS != 0 {
		r.steps = append(r.steps, toHTTPS(from.RedirectHTTPS))
	}
	own, err := c.steps(stepsOf(from))
	if err != nil {
		return nil, err
	}
	r.steps = append(r.steps, own...)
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
