package certificates

import (
	"crypto/x509"
	"net/netip"
	"strings"
)

// subjectsOf returns the names and addresses in a certificate, which can be nil.
func subjectsOf(leaf *x509.Certificate) []string {
	if leaf == nil {
		return nil
	}
	var subjects []string
	for _, name := range leaf.DNSNames {
		subjects = append(subjects, canonical(name))
	}
	for _, ip := range leaf.IPAddresses {
		subjects = append(subjects, canonical(ip.String()))
	}
	return subjects
}

// subjectsFor returns the subjects of which a certificate needs one to be valid for a host name.
func subjectsFor(host string) [2]string {
	host = canonical(host)
	if _, domain, found := strings.Cut(host, "."); found {
		return [2]string{host, "*." + domain}
	}
	return [2]string{host, "*"}
}

// canonical returns the same text for names that x509.Certificate.VerifyHostname considers equal.
func canonical(name string) string {
	if ip, err := netip.ParseAddr(strings.Trim(name, "[]")); err == nil {
		return ip.Unmap().String()
	}
	return strings.ToLower(strings.TrimSuffix(name, "."))
}
