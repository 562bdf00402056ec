package certificates

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/config"
)

// usesDNS reports whether a name is validated with DNS-01 instead of HTTP-01.
func usesDNS(settings config.ACMEDNS, name string) bool {
	contains := func(zone string) bool { return strings.HasSuffix("."+canonical(name), "."+canonical(zone)) }
	inZones := len(settings.Zones) == 0 || slices.ContainsFunc(settings.Zones, contains)
	return settings.Provider != "" && inZones
}

// dnsMethod returns the value of Failure.DNS for a name. It leaves out what can differ between servers.
func dnsMethod(settings config.ACMEDNS, name string) string {
	if !usesDNS(settings, name) {
		return ""
	}
	return strings.Join(append([]string{settings.Provider, settings.AuthFrom, settings.Nameserver}, settings.Resolvers...), ",")
}

// Advice returns what to check after the order for a host name has failed.
func (f Failure) Advice(host string) string {
	if f.DNS == "" {
		return fmt.Sprintf("check that %s resolves to the nodes, and that %s can reach them on port 80; a site on a LAN needs gateway.acme.dns", host, f.Server)
	}
	return fmt.Sprintf("check that gateway.acme.dns can write the TXT record _acme-challenge.%s, and that %s can look it up", strings.TrimPrefix(host, "*."), f.Server)
}
