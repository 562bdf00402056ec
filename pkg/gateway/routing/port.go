package routing

import "net/netip"

// PortSettings apply to all requests on the port of a Listener. Only those of Ingresses have them.
type PortSettings struct {
	// RedirectToHTTPS redirects all requests without TLS, except for ACME challenges.
	RedirectToHTTPS   bool `json:"redirectToHTTPS,omitempty"`
	TemporaryRedirect bool `json:"temporaryRedirect,omitempty"`
	// UnknownProxies makes that redirect, and nothing else, accept X-Forwarded-Proto from any address.
	UnknownProxies bool `json:"unknownProxies,omitempty"`
	// Closed answers all other requests with the status 503, except for ACME challenges.
	Closed bool `json:"closed,omitempty"`
	// TrustedProxies and ProxyProtocol add to the arguments of the pods.
	TrustedProxies []netip.Prefix `json:"trustedProxies,omitempty"`
	ProxyProtocol  []netip.Prefix `json:"proxyProtocol,omitempty"`
}

// SettingsKey is the key of a list of Reports, as JSON, in the Secret of a listener. It has one for each
// object that configures the whole gateway. Failing means that a limit or a certificate is missing.
const SettingsKey = "settings"

// SettingKind is the kind in such a Report about a setting of kelp.
const SettingKind = "setting"
