package ingress

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/gateway/traefik"
)

// ingressOf returns an Ingress with the metadata, the Services and the certificate of an IngressRoute.
// References, backends and certificates are the same for both kinds.
func ingressOf(r *traefik.IngressRoute) *networkingv1.Ingress {
	in, paths := &networkingv1.Ingress{ObjectMeta: r.ObjectMeta}, &networkingv1.HTTPIngressRuleValue{}
	in.Annotations = map[string]string{}
	for _, route := range r.Spec.Routes {
		for _, s := range route.Services {
			paths.Paths = append(paths.Paths, networkingv1.HTTPIngressPath{Backend: backendOf(s)})
		}
	}
	in.Spec.Rules = []networkingv1.IngressRule{{IngressRuleValue: networkingv1.IngressRuleValue{HTTP: paths}}}
	if r.Spec.TLS != nil && validName(r.Spec.TLS.SecretName) {
		in.Spec.TLS = []networkingv1.IngressTLS{{SecretName: r.Spec.TLS.SecretName}}
	}
	return in
}

func backendOf(s traefik.Service) networkingv1.IngressBackend {
	port := networkingv1.ServiceBackendPort{Name: s.Port.StrVal, Number: s.Port.IntVal}
	if number := intstr.Parse(s.Port.StrVal); number.Type == intstr.Int {
		port = networkingv1.ServiceBackendPort{Number: number.IntVal}
	}
	return networkingv1.IngressBackend{Service: &networkingv1.IngressServiceBackend{Name: s.Name, Port: port}}
}

// compileRoute is compile for an IngressRoute. The compiler must have the result of ingressOf.
func (c *compiler) compileRoute(r *traefik.IngressRoute) {
	c.route.Kind, c.route.AcrossHosts, c.backend.tls.SkipVerify = traefik.IngressRouteKind, true, true
	c.found.traefik.Read, c.group = new(0), r.Group
	var err error
	if c.route.Issuer, err = routing.IssuerOf(r.Annotations); err != nil {
		c.problemf("%s", err)
	}
	c.closeUnprotected(r.Annotations)
	for _, field := range r.Unknown {
		if strings.Contains(strings.ToLower(field), "middleware") || strings.Contains(field, "option") { // at the wrong place, or misspelled
			c.rejectf("the field %s may limit access and is not supported: correct or remove it", field)
		}
	}
	switch {
	case r.Invalid != nil:
		c.rejectf("the spec is invalid: %s", r.Invalid)
	case len(r.Spec.ParentRefs) > 0:
		c.rejectf("parentRefs may limit access and is not supported: %s", traefik.RunReal)
	case r.Spec.TLS != nil && r.Spec.TLS.Options != nil && !traefik.IsDefaultOptions(r.Spec.TLS.Options.Name):
		c.rejectf("tls.options may limit access and is not supported: %s", traefik.Instead("TLSOption"))
	}
	if len(r.Unknown) > 0 {
		c.problemf("fields that kelp does not support: %s", strings.Join(r.Unknown, ", "))
	}
	for i, route := range r.Spec.Routes {
		if len(c.route.Rules) > maxRules {
			c.rejectf("it has too many rules: divide it")
			break
		}
		c.addRoute(i+1, route)
	}
	c.requestCertificates(r.Spec.TLS.Names())
	c.attach(c.listenersOf(r.Spec.EntryPoints, r.Spec.TLS != nil))
	c.nameCertificates()
	c.checkCertificates()
	c.limitToClass()
	c.closeIfRejected()
}

// addRoute adds a rule for each alternative of a route.
func (c *compiler) addRoute(number int, route traefik.Route) {
	alternatives, err := traefik.ParseRule(route.Match)
	if err != nil && len(route.Middlewares) > 0 { // another route could serve its requests without them
		c.rejectf("route %d has Middlewares and an invalid match: %s", number, err)
	} else if err != nil {
		c.failf("route %d is not served: %s", number, err)
	}
	rule := routing.Rule{Priority: cmp.Or(route.Priority, int64(len(route.Match))), Status: http.StatusServiceUnavailable}
	steps, problems, err := traefik.Compile(c.found.traefik, c.in.Namespace, route.Middlewares)
	for _, p := range problems {
		c.problemf("%s", p)
	}
	if err != nil {
		c.failf("requests for route %d get the status 503: %s", number, err)
	} else {
		rule.Steps = steps
		c.addServices(&rule, route.Services)
	}
	c.reportSkippedSites(number, &rule, alternatives)
	for _, a := range alternatives {
		rule.Hostnames, rule.Matches, c.hosts[a.Host] = nil, []routing.Match{a.Match}, true
		if a.Host != "" {
			rule.Hostnames = []string{a.Host}
		}
		c.route.Rules = append(c.route.Rules, rule)
	}
}

func (c *compiler) addServices(rule *routing.Rule, services []traefik.Service) {
	redirects := slices.ContainsFunc(rule.Steps, func(s routing.Step) bool { return s.RedirectURL != nil })
	if len(services) == 0 && !redirects {
		c.failf("requests get the status 503: a route has no Service")
	}
	for _, s := range services {
		if s.Name == "noop@internal" { // for routes that only redirect
			rule.Status = http.StatusTeapot
			continue
		}
		backend, err := c.resolveService(s)
		if err != nil {
			c.failf("requests get the status 503: %s", err)
			backend = routing.Backend{Namespace: c.in.Namespace, Status: http.StatusServiceUnavailable}
		}
		backend.Weight = ptr.Deref(s.Weight, 1)
		if host, _, _ := strings.Cut(backend.Address, ".:"); s.PassHostHeader != nil && !*s.PassHostHeader {
			backend.Filters = []routing.Filter{{Rewrite: &routing.Rewrite{Hostname: cmp.Or(host, s.Name+"."+cmp.Or(s.Namespace, c.in.Namespace)+".svc")}}}
		}
		if s.Sticky.Cookie != nil {
			c.stickTo(rule, s.Name, *s.Sticky.Cookie)
		}
		rule.Backends = append(rule.Backends, backend)
	}
}

func (c *compiler) resolveService(s traefik.Service) (none routing.Backend, err error) {
	c.backend.protocol = strings.ToUpper(s.Scheme)
	switch {
	case strings.HasSuffix(s.Name, "@internal"):
		return none, fmt.Errorf("the backend %s is not a Service of Kubernetes: use kelp ingress list instead of the dashboard, or %s", s.Name, traefik.RunReal)
	case cmp.Or(s.Kind, serviceKind) != serviceKind || strings.Contains(s.Name, "@"):
		return none, fmt.Errorf("the backend %s is not a Service of Kubernetes: %s", s.Name, traefik.Instead("TraefikService"))
	case len(s.Middlewares) > 0:
		return none, fmt.Errorf("the Middlewares of the Service %s may limit access and are not supported: move them to its route", s.Name)
	case s.Namespace == "" || s.Namespace == c.in.Namespace:
		return c.resolve(backendOf(s))
	}
	port := backendOf(s).Service.Port
	found, err := c.permittedService(s.Namespace, s.Name, port)
	if err != nil {
		return none, err
	}
	return c.resolvePort(found, port)
}
