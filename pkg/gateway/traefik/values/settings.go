package values

import (
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// Settings are what the values mean for the gateway.
type Settings struct {
	Web, WebSecure      routing.PortSettings
	AllowCrossNamespace bool
	// DefaultCertificate and Certificates name Secrets in the namespace of Traefik.
	DefaultCertificate string
	Certificates       []string
	// LostLimits describes the values without effect that may limit access, and Lost the other ones that
	// a user would miss.
	LostLimits, Lost []string
	// ClosesWeb and ClosesWebSecure name the values because of which the ports are closed.
	ClosesWeb, ClosesWebSecure []string
}

// Settings returns the meaning of the values.
func (l *Layers) Settings() Settings {
	s, ignored := Settings{}, []option{}
	for _, o := range optionsOf(l.merged) {
		if !s.apply(o) {
			ignored = append(ignored, o)
		}
	}
	s.ClosesWeb, s.ClosesWebSecure = closingOptions(ignored)
	s.Web.Closed, s.WebSecure.Closed = len(s.ClosesWeb) > 0, len(s.ClosesWebSecure) > 0
	s.LostLimits, s.Lost = describe(ignored)
	s.LostLimits = slices.Concat(l.unreadable, s.LostLimits)
	return s
}

// redirectOption matches the forms of the redirect. Its group is the field.
var redirectOption = regexp.MustCompile(`^entrypoints\.web\.(?:redirectto|(?:http\.)?redirections\.entrypoint)(?:\.(\w+))?$`)

// apply reports whether the gateway does all that an option says.
func (s *Settings) apply(o option) bool {
	if m := redirectOption.FindStringSubmatch(o.key); m != nil {
		return s.applyRedirect(m[1], o.value)
	}
	if name := entryPointOf(o.key); name != "" {
		port := map[string]*routing.PortSettings{"web": &s.Web, "websecure": &s.WebSecure}[name]
		return applyToPort(port, strings.TrimPrefix(o.key, "entrypoints."+name+"."), o.value)
	}
	var err error
	switch o.key {
	case "providers.kubernetescrd.allowcrossnamespace":
		s.AllowCrossNamespace, err = strconv.ParseBool(o.value)
	case "tlsstore.default.defaultcertificate.secretname":
		s.DefaultCertificate = o.value
	case "tlsstore.default.certificates":
		s.Certificates = strings.Split(o.value, ",")
	default:
		return false
	}
	return err == nil
}

func (s *Settings) applyRedirect(field, value string) bool {
	switch field {
	case "", "port", "to":
		s.Web.RedirectToHTTPS = strings.EqualFold(value, "websecure") || value == ":443"
		return s.Web.RedirectToHTTPS
	case "permanent":
		permanent, err := strconv.ParseBool(value)
		s.Web.TemporaryRedirect = !permanent
		return err == nil
	}
	return field == "scheme" && value == "https"
}

// applyToPort never trusts all clients. Unlike in Traefik, they could then pass each list of addresses.
func applyToPort(port *routing.PortSettings, key, value string) bool {
	networks, err := routing.ParsePrefixes(strings.Fields(strings.ReplaceAll(value, ",", " ")))
	everyone := slices.ContainsFunc(networks, func(p netip.Prefix) bool { return p.Bits() == 0 })
	networks = slices.DeleteFunc(networks, func(p netip.Prefix) bool { return p.Bits() <= 0 })
	switch key {
	case "forwardedheaders.trustedips":
		port.TrustedProxies, port.UnknownProxies = networks, port.UnknownProxies || everyone
	case "proxyprotocol.trustedips":
		port.ProxyProtocol = networks
	case "forwardedheaders.insecure":
		port.UnknownProxies = port.UnknownProxies || strings.EqualFold(value, "true")
		return false
	default:
		return false
	}
	return err == nil && !everyone
}
