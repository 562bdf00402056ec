package values

import (
	"regexp"
	"slices"
	"strings"
)

var (
	portMiddlewares = regexp.MustCompile(`^entrypoints\.(web|websecure)\.(http\.)?middlewares(\[\d+\])?$`)
	sourceRanges    = regexp.MustCompile(`^service\.((spec\.)?loadbalancersourceranges|annotations\.service\.beta\.kubernetes\.io/load-balancer-source-ranges)$`)
	portTLSOptions  = regexp.MustCompile(`^entrypoints\.websecure\.(http\.)?tls\.options$`)
	// clientAuth has the name of the TLS options and the field as its groups.
	clientAuth = regexp.MustCompile(`^tlsoptions\.(.+?)\.(?:spec\.)?clientauth\.(clientauthtype|secretnames)$`)
)

// closingOptions returns the names of the options that ask for a protection of each port that kelp cannot give: its
// Middlewares, the source ranges of the Service, and required client certificates.
func closingOptions(ignored []option) (web, webSecure []string) {
	for _, o := range ignored {
		port := ""
		if portMiddlewares.MatchString(o.key) {
			port = entryPointOf(o.key)
		}
		admitsAll := slices.Contains(strings.Fields(strings.ReplaceAll(o.value, ",", " ")), "0.0.0.0/0")
		both := sourceRanges.MatchString(o.key) && !admitsAll
		if both || port == "web" {
			web = append(web, o.name)
		}
		if both || port == "websecure" {
			webSecure = append(webSecure, o.name)
		}
	}
	return web, append(webSecure, requiringCertificates(ignored)...)
}

// requiringCertificates returns the names of the options with which the port for HTTPS requires client certificates. A
// route that names other TLS options is closed by itself.
func requiringCertificates(ignored []option) (names []string) {
	used := []string{"default"}
	for _, o := range ignored {
		if portTLSOptions.MatchString(o.key) {
			name, _, _ := strings.Cut(strings.ToLower(o.value), "@")
			used = append(used, name, strings.TrimPrefix(name, "kube-system-"))
		}
	}
	deciding := map[string]option{}
	for _, o := range ignored {
		m := clientAuth.FindStringSubmatch(o.key)
		if m == nil {
			continue
		}
		// With CAs and without a type, Traefik requires certificates.
		if _, found := deciding[m[1]]; !found || m[2] == "clientauthtype" {
			deciding[m[1]] = o
		}
	}
	for _, name := range slices.Compact(used) {
		o, found := deciding[name]
		isOptional := slices.Contains([]string{"noclientcert", "requestclientcert", "verifyclientcertifgiven"}, strings.ToLower(o.value))
		if found && !isOptional {
			names = append(names, o.name)
		}
	}
	return names
}
