package config

import "net/netip"

// Gateway configures the pods that serve Ingresses and Gateways.
type Gateway struct {
	// Log each request in the gateway pods, not only the failed and slow ones.
	AccessLog bool `yaml:"accessLog" flag:"gateway-access-log" scope:"cluster" change:"live"`

	// CIDRs of proxies in front of the nodes, from which the gateway accepts X-Forwarded-For.
	TrustedProxies []netip.Prefix `yaml:"trustedProxies" flag:"gateway-trusted-proxies" scope:"cluster" change:"live"`

	// CIDRs of load balancers in front of the nodes, from which the gateway accepts the PROXY protocol.
	ProxyProtocol []netip.Prefix `yaml:"proxyProtocol" flag:"gateway-proxy-protocol" scope:"cluster" change:"live"`

	// Redirect all requests by HTTP to HTTPS.
	RedirectToHTTPS bool `yaml:"redirectToHTTPS" flag:"gateway-redirect-to-https" scope:"cluster" change:"live"`

	// TLS Secret for sites that name no certificate, as NAMESPACE/NAME.
	DefaultCertificate string `yaml:"defaultCertificate" flag:"gateway-default-certificate" scope:"cluster" change:"live"`

	// Let IngressRoutes use Services of other namespaces without a ReferenceGrant.
	AllowCrossNamespace bool `yaml:"allowCrossNamespace" flag:"gateway-allow-cross-namespace" scope:"cluster" change:"live"`

	// HTTPS certificates from an ACME server. They are enabled by setting gateway.acme.email.
	ACME ACME `yaml:"acme"`
}

// ACME configures where the gateway gets certificates for host names.
type ACME struct {
	// Email address for the ACME account. By setting it, you accept the terms of the ACME server.
	Email string `yaml:"email" flag:"acme-email" scope:"cluster" change:"live"`

	// Directory URL of the ACME server.
	Server string `yaml:"server" flag:"acme-server" scope:"cluster" change:"live"`

	// CA certificate of a private ACME server (default: the system's CAs).
	CAFile string `yaml:"caFile" flag:"acme-ca-file" scope:"node" change:"live"`

	// Secret in kube-system with an external account binding: keyID and hmacKey.
	AuthFrom string `yaml:"authFrom" flag:"acme-auth-from" scope:"cluster" change:"live"`

	// The challenge DNS-01, for wildcards and for sites that the internet cannot reach.
	DNS ACMEDNS `yaml:"dns"`
}

// ACMEDNS configures the challenge DNS-01.
type ACMEDNS struct {
	// How kelp writes DNS records: cloudflare, rfc2136 or hook (default: DNS-01 is not used).
	Provider string `yaml:"provider" flag:"acme-dns-provider" scope:"cluster" change:"live"`

	// Secret in kube-system with the credentials of the DNS provider.
	AuthFrom string `yaml:"authFrom" flag:"acme-dns-auth-from" scope:"cluster" change:"live"`

	// DNS server that accepts the updates of rfc2136, as HOST or HOST:PORT.
	Nameserver string `yaml:"nameserver" flag:"acme-dns-nameserver" scope:"cluster" change:"live"`

	// Domains whose names use DNS-01; other names use HTTP-01 (default: all).
	Zones []string `yaml:"zones" flag:"acme-dns-zones" scope:"cluster" change:"live"`

	// DNS servers that see the records as the ACME server does, as HOST or HOST:PORT.
	Resolvers []string `yaml:"resolvers" flag:"acme-dns-resolvers" scope:"cluster" change:"live"`

	// Program that adds and removes records for the provider hook.
	Hook string `yaml:"hook" flag:"acme-dns-hook" scope:"node" change:"live"`
}
