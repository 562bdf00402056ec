package ingress

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/kelp-project/kelp/pkg/gateway/documents"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// maxDomains limits the certificates that an object requests besides those of its hosts.
const maxDomains = 100

// domains returns the names that an Ingress lists for its certificates.
func (c *compiler) domains() (names []string) {
	for _, t := range c.in.Spec.TLS {
		names = append(names, t.Hosts...)
	}
	for name := range c.all {
		if strings.HasPrefix(name, traefikPrefix+"router.tls.domains.") {
			names = append(names, strings.Split(c.read(name), ",")...)
		}
	}
	return names
}

// nameCertificates records which of the listener's certificates are the route's own.
func (c *compiler) nameCertificates() {
	for _, t := range c.in.Spec.TLS {
		if t.SecretName == "" {
			continue
		}
		published := documents.NameOf(newSet().Source, routing.KindCertificate, secretKind, c.in.Namespace, t.SecretName)
		c.route.Certificates = append(c.route.Certificates, routing.RouteCertificate{Name: published, Hosts: t.Hosts})
	}
}

// requestCertificates records the names that need a certificate although no rule has them: wildcards,
// and other names if a rule is for any host. It must run before attach.
func (c *compiler) requestCertificates(names []string) {
	for i, name := range names {
		names[i] = strings.ToLower(strings.TrimSuffix(strings.TrimSpace(name), "."))
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		domain, wildcard := strings.CutPrefix(name, "*.")
		switch {
		case name == "" || c.hosts[name]:
		case len(validation.IsDNS1123Subdomain(domain)) > 0:
			c.problemf("the TLS domain %q gets no certificate: use a name such as example.com or *.example.com", name)
		case len(c.route.Domains) == maxDomains:
			c.problemf("only %d of its TLS domains get certificates: divide it", maxDomains)
			return
		case wildcard || c.hosts[""]:
			c.route.Domains = append(c.route.Domains, name)
		}
	}
}
