package routing

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// ParseCIDR parses a CIDR or an IP address.
func ParseCIDR(text string) (netip.Prefix, error) {
	text = strings.TrimSpace(text)
	p, err := netip.ParsePrefix(text)
	if a, notAddress := netip.ParseAddr(text); notAddress == nil {
		p, err = a.Prefix(a.BitLen())
	}
	if err != nil {
		return p, fmt.Errorf("%q is not a CIDR or IP address", text)
	}
	return p.Masked(), nil
}

// ParseCIDRs returns CIDRs and IP addresses as the CIDRs of a document.
func ParseCIDRs(list []string) ([]string, error) {
	prefixes, err := ParsePrefixes(list)
	return CIDRs(prefixes), err
}

// ParsePrefixes is ParseCIDR for a list.
func ParsePrefixes(list []string) ([]netip.Prefix, error) {
	var prefixes []netip.Prefix
	for _, text := range list {
		p, err := ParseCIDR(text)
		if err != nil {
			return nil, err
		}
		prefixes = append(prefixes, p)
	}
	return prefixes, nil
}

// CIDRs returns prefixes as documents contain them.
func CIDRs(prefixes []netip.Prefix) []string {
	var list []string
	for _, p := range prefixes {
		list = append(list, p.String())
	}
	return list
}

// CheckAuthHost returns why the gateway pods cannot reach an authentication service, or nil.
func CheckAuthHost(host string) error {
	name := strings.TrimSuffix(strings.ToLower(host), ".")
	a, notAddress := netip.ParseAddr(name)
	switch a = a.Unmap(); {
	case name == "localhost" || a.IsLoopback() || a.IsLinkLocalUnicast() || a.IsUnspecified():
		return fmt.Errorf("%s is a loopback or link-local address: use the name of a Service", host)
	case notAddress != nil && !strings.Contains(name, "."):
		return fmt.Errorf("the gateway runs in another namespace than the Service %s: use %s.NAMESPACE.svc", host, host)
	}
	return nil
}

// connectionHeaders belong to a connection of the gateway.
var connectionHeaders = []string{"connection", "content-length", "keep-alive", "te", "trailer", "transfer-encoding", "upgrade"}

// CanSetHeader reports whether a header is valid, and does not belong to a connection.
func CanSetHeader(name, value string) bool {
	return httpguts.ValidHeaderFieldName(name) && httpguts.ValidHeaderFieldValue(value) && !slices.Contains(connectionHeaders, strings.ToLower(name))
}

// TextPrefix returns the match for paths that begin with a text. Unlike with Prefix, /a matches /ab.
func TextPrefix(text string) *ValueMatch {
	if text == "/" {
		return &ValueMatch{Type: Prefix, Value: text}
	}
	return &ValueMatch{Type: RegularExpression, Value: regexp.QuoteMeta(text) + "(?s:.*)"}
}

// HSTS returns the step that sets Strict-Transport-Security in responses with HTTPS.
func HSTS(value string) Step {
	return Step{When: &Condition{Subject: "${scheme}", Pattern: "^https$"}, ResponseHeaders: []HeaderEdit{{Name: "Strict-Transport-Security", Value: Literal(value)}}}
}
