package ingress

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/gateway/traefik"
)

// tlsOptions names a TLSOption of Traefik, which can require certificates of clients.
const tlsOptions = traefikPrefix + "router.tls.options"

var allAddresses = []netip.Prefix{netip.PrefixFrom(netip.IPv4Unspecified(), 0), netip.PrefixFrom(netip.IPv6Unspecified(), 0)}

// access reads who can use the application.
func (c *compiler) access() {
	if !traefik.IsDefaultOptions(c.read(tlsOptions)) {
		c.rejectf("%s may limit access and is not supported: %s", tlsOptions, traefik.Instead("TLSOption"))
	}
	sources, err := allowedSources(c.allowList(), c.list("denylist-source-range"))
	if err != nil {
		c.rejectf("%s", err)
	}
	c.base.AllowedSources = sources
	if c.base.BasicAuth, err = c.basicAuth(); err != nil {
		c.rejectf("%s", err)
	}
}

// allowList returns the allowed addresses. ingress-nginx prefers the newer name of the annotation.
func (c *compiler) allowList() []string {
	list, more := c.list("allowlist-source-range"), c.list("whitelist-source-range")
	if len(list) == 0 || c.class.name != nginxClass {
		list = append(more, list...)
	}
	return list
}

// limitsAccess reports whether a rule can reject clients.
func limitsAccess(r *routing.Rule) bool {
	return len(r.AllowedSources) > 0 || r.BasicAuth != nil || slices.ContainsFunc(r.Steps, func(s routing.Step) bool { return !s.Optional })
}

// basicAuth returns the users of the Secret that the annotations name.
func (c *compiler) basicAuth() (*routing.BasicAuth, error) {
	kind, reference, format, realm := c.nginx("auth-type"), c.nginx(authSecret), c.nginx("auth-secret-type"), c.nginx("auth-realm")
	switch {
	case kind == "" && reference == "":
		return nil, nil //nolint:nilnil // no authentication
	case kind != "" && kind != "basic":
		return nil, fmt.Errorf("auth-type: %q is not supported; use basic", kind)
	case kind == "" && c.class.name == nginxClass:
		c.problemf("auth-secret requires a password, although ingress-nginx ignores it without auth-type")
	}
	name := localName(c.in, reference)
	if name == "" {
		return nil, fmt.Errorf("auth-secret: %q is not a Secret in the namespace of the Ingress", reference)
	}
	secret := c.found.secrets[name]
	if secret == nil {
		return nil, fmt.Errorf("auth-secret: Secret %s does not exist", name)
	}
	users := string(secret.Data["auth"])
	if format == "auth-map" && secret != assumedSecret {
		users = ""
		for _, user := range slices.Sorted(maps.Keys(secret.Data)) {
			users += user + ":" + strings.TrimSpace(string(secret.Data[user])) + "\n"
		}
	}
	if strings.TrimSpace(users) == "" {
		return nil, fmt.Errorf("auth-secret: Secret %s contains no users; store the output of htpasswd in its key auth", name)
	}
	if _, err := routing.ParseUsers(users); err != nil {
		return nil, fmt.Errorf("auth-secret: Secret %s: %w", name, err)
	}
	return &routing.BasicAuth{Realm: realm, Htpasswd: users, RemoveHeader: c.class.name == nginxClass}, nil
}

// allowedSources returns the CIDRs of allow without those of deny. Without allow, it starts with all
// addresses.
func allowedSources(allow, deny []string) ([]string, error) {
	allowed, err := routing.ParsePrefixes(allow)
	denied, err2 := routing.ParsePrefixes(deny)
	if len(allowed)+len(denied) > maxSources {
		return nil, fmt.Errorf("there are more than %d allowed and denied addresses", maxSources)
	}
	if err := errors.Join(err, err2); err != nil || len(denied) == 0 {
		return routing.CIDRs(allowed), err
	}
	if len(allowed) == 0 {
		allowed = allAddresses
	}
	var rest []netip.Prefix
	for _, p := range allowed {
		if rest = append(rest, without(p, denied)...); len(rest) > maxSources {
			return nil, fmt.Errorf("the allowed addresses without the denied ones are more than %d networks", maxSources)
		}
	}
	if len(rest) == 0 {
		return nil, errors.New("denylist-source-range contains all allowed addresses")
	}
	return routing.CIDRs(rest), nil
}

// without returns the parts of a CIDR that overlap none of the others.
func without(p netip.Prefix, others []netip.Prefix) []netip.Prefix {
	others = slices.DeleteFunc(slices.Clone(others), func(o netip.Prefix) bool { return !o.Overlaps(p) })
	switch {
	case len(others) == 0:
		return []netip.Prefix{p}
	case slices.ContainsFunc(others, func(o netip.Prefix) bool { return o.Bits() <= p.Bits() }):
		return nil
	}
	bytes := p.Addr().AsSlice()
	bytes[p.Bits()/8] |= 0x80 >> (p.Bits() % 8)
	upper, _ := netip.AddrFromSlice(bytes) // has the same length
	return append(without(netip.PrefixFrom(p.Addr(), p.Bits()+1), others), without(netip.PrefixFrom(upper, p.Bits()+1), others)...)
}
