package ingress

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/kelp-project/kelp/pkg/gateway/documents"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/gateway/traefik"
)

// objects are the objects that an Ingress refers to, by name. Those that do not exist are missing.
type objects struct {
	domain     string // DNS domain of Services
	services   map[string]*corev1.Service
	secrets    map[string]*corev1.Secret
	configMaps map[string]*corev1.ConfigMap
	traefik    traefik.Objects
	// sharing returns the other Ingresses of the class that have one of sharedKeys. It can be nil.
	sharing func(key string) []*networkingv1.Ingress
	// servesNginx reports whether an Ingress has a class like nginx. Only IngressRoutes need it.
	servesNginx func() bool
	// closed has the reasons for which the gateway closes listeners, by their names.
	closed map[string]string
}

func newObjects(domain string) objects {
	return objects{domain: domain, services: map[string]*corev1.Service{}, secrets: map[string]*corev1.Secret{}, configMaps: map[string]*corev1.ConfigMap{}}
}

// compiler computes the route of an Ingress.
type compiler struct {
	*annotations
	in      *networkingv1.Ingress
	group   string // of an IngressRoute
	class   class
	found   objects
	base    routing.Rule // what applies to all rules
	backend backendOptions
	paths   pathOptions
	hosts   map[string]bool // host names of the rules; "" is any name
	route   routing.Route
	set     *documents.Set // gets the certificate for backends

	// The steps of each rule are before, auth and after. Certificate is a part of before.
	before, after, certificate []routing.Step
	auth                       *routing.ForwardAuth
	locations                  []routing.Rule // of snippets
	shared                     map[string]sharedHost
	closures                   []closure
}

func newCompiler(in *networkingv1.Ingress, class class, found objects) *compiler {
	return &compiler{
		annotations: &annotations{all: in.Annotations, known: map[string]bool{}}, in: in, class: class, found: found, set: newSet(), hosts: map[string]bool{},
		shared: map[string]sharedHost{},
		route:  routing.Route{Kind: ingressKind, Namespace: in.Namespace, Name: in.Name, Created: in.CreationTimestamp.UTC()},
	}
}

func (c *compiler) compileSource(s source) {
	if s.route != nil {
		c.compileRoute(s.route)
	} else {
		c.compile()
	}
}

// compile returns the route of the Ingress, and its problems for the user.
func (c *compiler) compile() (routing.Route, []string) {
	c.dropForeign(c.class)
	switch {
	case c.enabled("canary", false): // it has the host and paths of another Ingress
		c.failf("it is not served, because canary is not supported: use an HTTPRoute with weights")
		return c.route, c.problems
	case tooLarge(c.in):
		c.failf("it is not served, because it has too many hosts and paths: divide it")
		return c.route, c.problems
	}
	c.route.AcrossHosts = c.class.name == traefikClass
	var err error
	if c.route.Issuer, err = routing.IssuerOf(c.in.Annotations); err != nil {
		c.problemf("%s", err)
	}
	c.access()
	c.traffic()
	c.readBackendOptions()
	c.readPathOptions()
	c.readSteps()
	c.closeUnprotected(c.in.Annotations)
	listeners := c.listeners()
	for _, r := range c.rules() {
		c.addHost(r)
	}
	c.addCatchAll()
	if len(c.route.Rules) == 0 && !c.failing {
		c.problemf("it serves no request, because it has no path")
	}
	c.requestCertificates(c.domains())
	c.attach(listeners)
	c.nameCertificates()
	c.checkCertificates()
	c.reportUnsupported()
	c.limitToClass()
	c.closeIfRejected()
	return c.route, c.problems
}

// closeIfRejected replaces all rules if kelp cannot limit the access to them.
func (c *compiler) closeIfRejected() {
	for i := 0; c.rejected && i < len(c.route.Rules); i++ {
		r := &c.route.Rules[i]
		*r = routing.Rule{Hostnames: r.Hostnames, Matches: r.Matches, Priority: r.Priority, TraefikPriority: r.TraefikPriority, Status: http.StatusServiceUnavailable}
	}
}

func (c *compiler) report() routing.Report {
	return routing.Report{Kind: c.route.Kind, Namespace: c.in.Namespace, Name: c.in.Name, Group: c.group, Failing: c.failing, Problems: c.problems}
}

// rules returns the rules of the Ingress. What applies to any host is repeated for the hosts with TLS,
// which redirect to HTTPS and need certificates. These rules are first, because they have priority.
func (c *compiler) rules() []networkingv1.IngressRule {
	var list []networkingv1.IngressRule
	forAny := slices.DeleteFunc(slices.Clone(c.in.Spec.Rules), func(r networkingv1.IngressRule) bool { return r.Host != "" })
	if len(forAny) == 0 && c.catchesAll() {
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
		if strings.ContainsAny(root, "?#%") { // the filter would escape them
			rule.Steps = append(rule.Steps, routing.Step{Optional: true, Respond: &routing.Response{Status: http.StatusFound, Location: routing.Literal(root)}})
		}
		rule.Priority = c.priority(r.Host, networkingv1.HTTPIngressPath{Path: "/app-root/"}, rule.Matches[0].Path) // before the path /
		c.add(rule, r.Host)
	}
	if r.HTTP != nil {
		for _, p := range r.HTTP.Paths {
			c.addPath(r.Host, p)
		}
	}
	for _, l := range c.locations {
		c.add(l, r.Host)
	}
	if b := c.defaultBackend(); b != nil && r.Host != "" {
		c.addDefault(r.Host, *b)
	} else if b == nil && (r.HTTP == nil || len(r.HTTP.Paths) == 0) {
		c.addWithoutPaths(r.Host)
	}
	c.addOtherWWW(r.Host)
}

// redirectAll makes a rule redirect all requests, and reports whether the Ingress asks for that.
func (c *compiler) redirectAll(rule *routing.Rule) bool {
	if c.paths.redirect == nil {
		return false
	}
	if c.paths.filter != nil && c.class.name != nginxClass {
		rule.Filters = append(rule.Filters, routing.Filter{Redirect: c.paths.filter})
	} else {
		rule.Steps = append(rule.Steps, *c.paths.redirect)
	}
	return true
}

func (c *compiler) addPath(host string, p networkingv1.HTTPIngressPath) {
	rule, rewrite := c.ruleFor(host), routing.Rewrite{Hostname: c.paths.vhost}
	// An exact path counts like a prefix. Its rule in Traefik can be shorter than that for /.
	c.competeWithTraefik(&rule, cmp.Or(c.paths.priority, ruleLength(host, "PathPrefix", p.Path)))
	match, err := c.match(p)
	if err == nil {
		rewrite.Path, err = c.rewrite(&rule, p, match)
	}
	if err != nil && (c.rejected || limitsAccess(&rule)) {
		// Another rule could serve the path without the checks.
		fixed, _ := cutExpression(p.Path)
		c.failf("requests for %s get the status 503: path %s: %s", fixed, p.Path, err)
		c.add(routing.Rule{Matches: []routing.Match{{Path: routing.TextPrefix(fixed)}}, Status: http.StatusServiceUnavailable, Priority: c.priority(host, p, &routing.ValueMatch{})}, host)
		return
	} else if err != nil {
		c.failf("path %s: %s", p.Path, err)
		return
	}
	rule.Matches, rule.Priority = []routing.Match{{Path: match}}, c.priority(host, p, match)
	if c.redirectAll(&rule) {
		c.add(rule, host)
		return
	}
	if rewrite != (routing.Rewrite{}) {
		rule.Filters = append(rule.Filters, routing.Filter{Rewrite: &rewrite})
	}
	limitCookie(&rule, p.Path)
	backend := c.backendFor(p.Backend)
	c.passThrough(&rule, host, p.Path, backend)
	c.add(rule, host, backend)
}

// ruleFor returns a rule for a host with the settings of all rules.
func (c *compiler) ruleFor(host string) routing.Rule {
	rule := c.base
	rule.Filters, rule.Steps = slices.Clone(c.base.Filters), c.stepsFor(host)
	if c.paths.forceHTTPS || c.paths.redirectHTTPS && (hasTLS(c.in, host) || c.sharedBy(host).tls) {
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
		c.readService(&rule, b.Service)
	}
	rule.Backends = backends
	c.route.Rules = append(c.route.Rules, rule)
}

// hasTLS reports whether an Ingress enables TLS for a host, or for any host if it is "".
func hasTLS(in *networkingv1.Ingress, host string) bool {
	return slices.ContainsFunc(in.Spec.TLS, func(t networkingv1.IngressTLS) bool {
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
		if reason := c.found.closed[l]; reason != "" && !c.isSolver() {
			c.failf("%s", closedProblem(l, reason))
		}
		if len(names) > 0 {
			c.route.Attachments = append(c.route.Attachments, routing.Attachment{Parent: ingressKind, Listener: l, Hostnames: names})
		}
		if anyName {
			c.route.Attachments = append(c.route.Attachments, routing.Attachment{Parent: ingressKind, Listener: l})
		}
	}
}

// AwaitsCertManager reports whether cert-manager fills the TLS Secrets of an Ingress.
func AwaitsCertManager(in *networkingv1.Ingress) bool {
	for name := range in.Annotations {
		if strings.HasPrefix(name, "cert-manager.io/") {
			return true
		}
	}
	return false
}

// checkCertificates reports Secrets that are not certificates. cert-manager creates them later.
func (c *compiler) checkCertificates() {
	if AwaitsCertManager(c.in) {
		return
	}
	checked := map[string]bool{"": true}
	for _, t := range c.in.Spec.TLS {
		if checked[t.SecretName] || c.found.secrets[t.SecretName] == assumedSecret {
			continue
		}
		checked[t.SecretName] = true
		if err := checkCertificate(c.found.secrets[t.SecretName]); err != nil {
			c.problemf("Secret %s %s; until then, the gateway uses a certificate of its own", t.SecretName, err)
		}
	}
}
