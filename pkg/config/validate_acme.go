package config

import (
	"net"
	"net/mail"
	"net/netip"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
)

// Values of gateway.acme.dns.provider.
const (
	DNSCloudflare = "cloudflare"
	DNSRFC2136    = "rfc2136"
	DNSHook       = "hook"
)

func (k *checker) acme() {
	a := k.cfg.Gateway.ACME
	if parsed, err := mail.ParseAddress(a.Email); a.Email != "" && (err != nil || parsed.Address != a.Email) {
		k.addf("gateway.acme.email", "%q is not an email address such as admin@example.com", a.Email)
	}
	if u, err := url.Parse(a.Server); err != nil || u.Scheme != "https" || u.Host == "" {
		k.addf("gateway.acme.server", "%q is not the directory URL of an ACME server such as %s", a.Server, Default().Gateway.ACME.Server)
	}
	if a.CAFile != "" && !filepath.IsAbs(a.CAFile) {
		k.addf("gateway.acme.caFile", "%q is not an absolute path", a.CAFile)
	}
	k.acmeDNS(a.DNS)
}

// acmeDNS accepts a hook without its provider and the reverse: only the provider is a cluster setting.
func (k *checker) acmeDNS(d ACMEDNS) {
	const prefix, notServer = "gateway.acme.dns.", "%q is not HOST or HOST:PORT, such as 192.0.2.53"
	switch d.Provider {
	case "", DNSHook:
	case DNSCloudflare, DNSRFC2136:
		if d.AuthFrom == "" {
			k.addf(prefix+"provider", "%s needs credentials: set %sauthFrom to a Secret in kube-system", d.Provider, prefix)
		}
	default:
		k.addf(prefix+"provider", "%q is not cloudflare, rfc2136 or hook; other providers need a hook", d.Provider)
	}
	if d.AuthFrom != "" && len(validation.IsDNS1123Subdomain(d.AuthFrom)) > 0 {
		k.addf(prefix+"authFrom", "the value is not the name of a Secret") // it may be the token itself
	}
	if d.Provider == DNSRFC2136 && d.Nameserver == "" {
		k.addf(prefix+"provider", "rfc2136 needs a server: set %snameserver", prefix)
	}
	if d.Nameserver != "" && invalidDNSServer(d.Nameserver) {
		k.addf(prefix+"nameserver", notServer, d.Nameserver)
	}
	if i := slices.IndexFunc(d.Resolvers, invalidDNSServer); i >= 0 {
		k.addf(prefix+"resolvers", notServer, d.Resolvers[i])
	}
	if i := slices.IndexFunc(d.Zones, invalidDomain); i >= 0 {
		k.addf(prefix+"zones", "%q is not a domain such as example.com, which includes all names below it", d.Zones[i])
	}
	if d.Hook != "" && !filepath.IsAbs(d.Hook) {
		k.addf(prefix+"hook", "%q is not an absolute path", d.Hook)
	}
}

func invalidDomain(name string) bool {
	return len(validation.IsDNS1123Subdomain(strings.ToLower(strings.TrimSuffix(name, ".")))) > 0
}

func invalidDNSServer(server string) bool {
	if host, port, err := net.SplitHostPort(server); err == nil {
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return true
		}
		server = host
	}
	_, err := netip.ParseAddr(server)
	return err != nil && invalidDomain(server)
}
