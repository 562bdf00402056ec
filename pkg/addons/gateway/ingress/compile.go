package ingress

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/kelp-project/kelp/pkg/addons/gateway/routing"
)

// objects are the objects that an Ingress refers to, by name. Those that do not exist are missing.
type objects struct {
	domain     string // DNS domain of Services
	services   map[string]*corev1.Service
	secrets    map[string]*corev1.Secret
	configMaps map[string]*corev1.ConfigMap
}

// compiler computes the route of an Ingress.
type compiler struct {
	*annotations
	in      *networkingv1.Ingress
	found   objects
	base    routing.Rule // what applies to all rules
	backend backendOptions
	paths   pathOptions
	hosts   map[string]bool // host names of the rules; "" is any name
	route   routing.Route
}

func newCompiler(in *networkingv1.Ingress, found objects) *compiler {
	return &compiler{
		annotations: &annotations{all: in.Annotations, known: map[string]bool{}}, in: in, found: found, hosts: map[string]bool{},
		route: routing.Route{Kind: ingressKind, Namespace: in.Namespace, Name: in.Name, Created: in.CreationTimestamp.UTC()},
	}
}

// compile returns the route of the Ingress, and its problems for the user.
func (c *compiler) compile() (routing.Route, []string) {
	if c.enabled("canary", false) {
		// It has the host and paths of another Ingress.
		return c.route, []string{"it is not served, because canary is not supported: use an HTTPRoute with weights"}
	}
	var err error
	if c.route.Issuer, err = routing.IssuerOf(c.in.Annotations); err != nil {
		c.problemf("%s", err)
	}
	c.access()
	c.traffic()
	c.readBackendOptions()
	c.readPathOptions()
	listeners := c.listeners()
	for _, r := range c.rules() {
		c.addHost(r)
	}
	if b := c.in.Spec.DefaultBackend; b != nil {
		c.add(c.ruleFor(""), "", c.backendFor(*b))
	}
	c.attach(listeners)
	c.checkCertificates()
	if names := c.unsupported(); len(names) > 0 {
		c.problemf("annotations that kelp does not support: %s", strings.Join(names, ", "))
	}
	if c.rejected {
		for i, r := range c.route.Rules {
			c.route.Rules[i] = routing.Rule{Hostnames: r.Hostnames, Matches: r.Matches, Status: http.StatusServiceUnavailable}
		}
	}
	return c.route, c.problems
}

// rules returns the rules of the Ingress. What applies to any host is repeated for the hosts with TLS,
// which redirect to HTTPS and need certificates. These rules are first, because they have priority.
func (c *compiler) rules() []networkingv1.IngressRule {
	var list []networkingv1.IngressRule
	forAny := slices.DeleteFunc(slices.Clone(c.in.Spec.Rules), func(r networkingv1.IngressRule) bool { return r.Host != "" })
	if len(forAny) == 0 && c.in.Spec.DefaultBackend != nil {
		forAny = []networkingv1.IngressRule{{}}
	}
	for _, t := range c.in.Spec.TLS {
		for _, host := range t.Hosts {
			if slices.ContainsFunc(c.in.Spec.Rules, func(r networkingv1.IngressRule) bool { return r.Host == host }) {
				continue
			}
			for _, r := range forAny {
				r.Host = host
				list = append(list, r)
			}
		}
	}
	return append(list, c.in.Spec.Rules...)
}

// addHost adds the rules for a host.
func (c *compiler) addHost(r networkingv1.IngressRule) {
	if root := c.paths.appRoot; root != "" {
		rule := c.ruleFor(r.Host)
		rule.Matches = []routing.Match{{Path: &routing.ValueMatch{Type: routing.Exact, Value: "/"}}}
		rule.Filters = append(rule.Filters, routing.Filter{Redirect: &routing.Redirect{Path: &routing.PathChange{Full: &root}, Status: http.StatusFound}})
		c.add(rule, r.Host)
	}
	if r.HTTP != nil {
		for _, p := range r.HTTP.Paths {
			c.addPath(r.Host, p)
		}
	}
	if b := c.in.Spec.DefaultBackend; b != nil && r.Host != "" {
		c.add(c.ruleFor(r.Host), r.Host, c.backendFor(*b))
	}
	c.addOtherWWW(r.Host)
}

func (c *compiler) addPath(host string, p networkingv1.HTTPIngressPath) {
	match, rewrite, err := c.paths.match(p)
	if err != nil {
		c.problemf("path %s: %s", p.Path, err)
		return
	}
	rule := c.ruleFor(host)
	rule.Matches = []routing.Match{{Path: &match}}
	if redirect := c.paths.redirect; redirect != nil {
		rule.Filters = append(rule.Filters, routing.Filter{Redirect: redirect})
		c.add(rule, host)
		return
	}
	if host := c.paths.vhost; host != "" {
		rewrite.Hostname = host
	}
	if rewrite != (routing.Rewrite{}) {
		rule.Filters = append(rule.Filters, routing.Filter{Rewrite: &rewrite})
	}
	c.add(rule, host, c.backendFor(p.Backend))
}

// ruleFor returns a rule for a host with the settings of all rules.
func (c *compiler) ruleFor(host string) routing.Rule {
	rule := c.base
	rule.Filters = slices.Clone(c.base.Filters)
	if c.paths.forceHTTPS || c.paths.redirectHTTPS && c.hasTLS(host) {
		rule.RedirectHTTPS = http.StatusPermanentRedirect
	}
	return rule
}

// add adds a rule for a host and its aliases. The host "" is any name.
func (c *compiler) add(rule routing.Rule, host string, backends ...routing.Backend) {
	c.hosts[host] = true
	if host != "" {
		rule.Hostnames = []string{host}
		for _, alias := range c.paths.aliases {
			c.hosts[alias] = true
			rule.Hostnames = append(rule.Hostnames, alias)
		}
	}
	for _, b := range backends {
		rule.StickyCookie = cmp.Or(rule.StickyCookie, c.stickyCookie(b.Service))
	}
	rule.Backends = backends
	c.route.Rules = append(c.route.Rules, rule)
}

// hasTLS reports whether the Ingress enables TLS for a host, or for any host if it is "".
func (c *compiler) hasTLS(host string) bool {
	return slices.ContainsFunc(c.in.Spec.TLS, func(t networkingv1.IngressTLS) bool {
		return len(t.Hosts) == 0 || slices.ContainsFunc(t.Hosts, func(name string) bool {
			domain, wildcard := strings.CutPrefix(name, "*")
			label, _, _ := strings.Cut(host, ".")
			return name == host || wildcard && host == label+domain
		})
	})
}

// attach makes the route available on listeners. Exact names have priority over the attachment for
// any name, and get certificates.
func (c *compiler) attach(listeners []string) {
	anyName := c.hosts[""]
	delete(c.hosts, "")
	names := slices.Sorted(maps.Keys(c.hosts))
	for _, l := range listeners {
		if len(names) > 0 {
			c.route.Attachments = append(c.route.Attachments, routing.Attachment{Parent: ingressKind, Listener: l, Hostnames: names})
		}
		if anyName {
			c.route.Attachments = append(c.route.Attachments, routing.Attachment{Parent: ingressKind, Listener: l})
		}
	}
}

// listeners returns the listeners that serve the Ingress. Traefik's names for them are entry points.
func (c *compiler) listeners() []string {
	text := c.traefik("router.entrypoints")
	if text == "" {
		return listenerNames
	}
	var list []string
	for name := range strings.SplitSeq(text, ",") {
		switch strings.TrimSpace(name) {
		case "web", listenerHTTP:
			list = append(list, listenerHTTP)
		case "websecure", listenerHTTPS:
			list = append(list, listenerHTTPS)
		default:
			c.problemf("router.entrypoints: %q is not web or websecure", strings.TrimSpace(name))
		}
	}
	return list
}

// checkCertificates reports Secrets that are not certificates. cert-manager creates them later.
func (c *compiler) checkCertificates() {
	for name := range c.in.Annotations {
		if strings.HasPrefix(name, "cert-manager.io/") {
			return
		}
	}
	checked := map[string]bool{"": true}
	for _, t := range c.in.Spec.TLS {
		if checked[t.SecretName] {
			continue
		}
		checked[t.SecretName] = true
		if err := checkCertificate(c.found.secrets[t.SecretName]); err != nil {
			c.problemf("Secret %s %s; until then, the gateway uses a certificate of its own", t.SecretName, err)
		}
	}
}
