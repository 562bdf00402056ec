package routing

import (
	"slices"
	"time"
)

// Namespace is the namespace of the gateway pods and their documents.
const Namespace = "kelp-gateway"

// ControllerName is the controller of the IngressClasses and GatewayClasses that kelp serves.
const ControllerName = "kelp.io/gateway"

// Label is the label of the Secrets that contain documents. Its value is a kind.
const Label = "kelp.io/gateway-document"

// Kinds of documents. Certificates are in the keys tls.crt and tls.key of their Secret, other
// documents as JSON in the key Key.
const (
	KindListener = "listener"
	KindRoute    = "route"
	// KindCertificate is a certificate that listeners and backends name.
	KindCertificate = "certificate"
	// KindAutomaticCertificate is a certificate that kelp has obtained. HTTPS listeners use it for
	// the names for which they have no other certificate.
	KindAutomaticCertificate = "automatic-certificate"
	KindChallenge            = "challenge"
)

// SourceLabel is the label of the Secrets that names the component that writes them.
const SourceLabel = "kelp.io/gateway-source"

// ManagementPort is the port of the gateway pods for health checks and metrics. Listeners of
// Gateways with an address of their own use the ports up to LastPrivatePort.
const (
	ManagementPort  = 20000
	LastPrivatePort = 29999
)

// Key is the key of a Secret that contains the JSON document.
const Key = "document"

// Protocol is the protocol between clients and a Listener.
type Protocol string

// Protocols of a Listener.
const (
	HTTP  Protocol = "HTTP"
	HTTPS Protocol = "HTTPS" // HTTP/1.1, 2 and 3
)

// TLSMode is what a Listener does with connections instead of serving HTTP.
type TLSMode string

// Modes of a Listener for TLSRoutes.
const (
	Passthrough TLSMode = "Passthrough"
	Terminate   TLSMode = "Terminate"
)

// TLSRouteKind is the kind of the routes of such listeners.
const TLSRouteKind = "TLSRoute"

// Listener is a port on which the gateway pods accept requests. Several listeners can share a port
// if they have different parents or hostnames.
type Listener struct {
	// Parent is the object that defines the listener, as "Gateway/namespace/name", or "Ingress".
	Parent string `json:"parent"`
	// Name is the name of the listener in its parent.
	Name string `json:"name"`
	// Port is the port of the gateway pods.
	Port int32 `json:"port"`
	// PublicPort is the port to which clients connect. Redirects and Alt-Svc contain it.
	PublicPort int32    `json:"publicPort"`
	Protocol   Protocol `json:"protocol"`
	// TLSMode is set for a listener of TLSRoutes. Its Protocol is HTTPS, because pods of format 2 would
	// open the port of Ingresses without TLS for another one.
	TLSMode TLSMode `json:"tlsMode,omitempty"`
	// Hostname is an exact name or a wildcard such as *.example.com. Empty is any name.
	Hostname string `json:"hostname,omitempty"`
	// Certificates contains the names of the Secrets with the listener's certificates. The first
	// one is for clients whose server name matches none.
	Certificates []string `json:"certificates,omitempty"`
	// DefaultCertificate is one of Certificates, and replaces the first one for those clients.
	DefaultCertificate string `json:"defaultCertificate,omitempty"`
	// Settings is nil for the listeners of Gateways.
	Settings *PortSettings `json:"settings,omitempty"`
	// Issuer issues the certificates for hostnames without one, unless their Route selects another.
	Issuer Issuer `json:"issuer,omitempty"`
	// ClientCAs contains PEM certificates of CAs. If it is set, clients need a certificate.
	ClientCAs string `json:"clientCAs,omitempty"`
	// ClientCertificateOptional accepts clients without a valid certificate.
	ClientCertificateOptional bool `json:"clientCertificateOptional,omitempty"`
}

// Route assigns requests to backends. It comes from an Ingress, or a route of any kind.
type Route struct {
	// Kind, Namespace and Name identify the object that defines the route.
	Kind      string `json:"kind"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	// Created is the creation time of that object. Of equal matches, the oldest route has priority.
	Created time.Time `json:"created"`
	// Issuer issues the certificates for hostnames without one.
	Issuer      Issuer       `json:"issuer,omitempty"`
	Attachments []Attachment `json:"attachments"`
	Rules       []Rule       `json:"rules"`
	// Steps run before anything else in each rule. Pods of format 2 ignore them, so they must not limit
	// access.
	Steps []Step `json:"steps,omitempty"`
	// AcrossHosts makes the rules compete with those for wildcards and for any name, as in Traefik. It
	// applies to a hostname if all its routes have it, and else only to the requests that no rule
	// without this field or TraefikPriority gets.
	AcrossHosts bool `json:"acrossHosts,omitempty"`
	// Domains need certificates like the hostnames, but select no requests. The pods ignore them.
	Domains []string `json:"domains,omitempty"`
	// Certificates are those that an Ingress names. See OwnCertificates.
	Certificates []RouteCertificate `json:"certificates,omitempty"`
}

// Attachment makes a Route available on a Listener.
type Attachment struct {
	Parent   string `json:"parent"`
	Listener string `json:"listener"`
	// Hostnames are those of the route that the listener accepts: exact names or wildcards. Empty
	// is any name.
	Hostnames []string `json:"hostnames,omitempty"`
}

// Rule applies to requests that one of its matches accepts.
type Rule struct {
	Name string `json:"name,omitempty"`
	// Hostnames restricts the rule to some hostnames of the attachments. Ingresses use it.
	Hostnames []string `json:"hostnames,omitempty"`
	// Matches are alternatives. Empty matches every request.
	Matches []Match  `json:"matches,omitempty"`
	Filters []Filter `json:"filters,omitempty"`
	// Backends share the requests according to their weights. Without backends and without a
	// redirect, the response is Status, or 500 if that is 0.
	Backends []Backend `json:"backends,omitempty"`
	Status   int       `json:"status,omitempty"`

	// RequestTimeout limits the whole request, and BackendTimeout each attempt. 0 is no limit.
	RequestTimeout time.Duration `json:"requestTimeout,omitempty"`
	BackendTimeout time.Duration `json:"backendTimeout,omitempty"`
	// ConnectTimeout limits the time to connect to an endpoint, and IdleTimeout the time in which the
	// backend sends nothing. 0 is no limit.
	ConnectTimeout time.Duration `json:"connectTimeout,omitempty"`
	IdleTimeout    time.Duration `json:"idleTimeout,omitempty"`
	Retry          *Retry        `json:"retry,omitempty"`

	// MaxBodySize is the largest request body in bytes. Larger ones get the status 413. 0 is no
	// limit.
	MaxBodySize int64 `json:"maxBodySize,omitempty"`
	// AllowedSources contains the CIDRs of accepted clients. Others get the status 403. Empty
	// accepts all.
	AllowedSources []string `json:"allowedSources,omitempty"`
	// BasicAuth contains user names and bcrypt, SHA-1 or MD5 hashes in the format of htpasswd. If it
	// is set, other requests get the status 401.
	BasicAuth *BasicAuth `json:"basicAuth,omitempty"`
	// RedirectHTTPS redirects requests without TLS to the HTTPS port, with this status.
	RedirectHTTPS int `json:"redirectHTTPS,omitempty"`
	// StickyCookie is the name of a cookie that sends a client's requests to the same endpoint.
	StickyCookie string `json:"stickyCookie,omitempty"`
	// CookieAttributes are those of StickyCookie. Without them, it has Path=/, HttpOnly and SameSite=Lax.
	CookieAttributes *Cookie `json:"cookieAttributes,omitempty"`

	// Priority orders the rules of a host that have one, the highest first.
	Priority int64 `json:"priority,omitempty"`
	// TraefikPriority makes the rule compete with those of routes with AcrossHosts, also for wider
	// hostnames. Unlike Priority, it does not order it among other rules.
	TraefikPriority int64 `json:"traefikPriority,omitempty"`
	// Steps run after the checks above, and before the filters.
	Steps []Step `json:"steps,omitempty"`
	// Passthrough passes the TLS connections for the hostnames to the backends, if no older route has
	// them. The rule of an Ingress also applies to the remaining requests, such as those without TLS.
	Passthrough bool `json:"passthrough,omitempty"`
	// Format3 replaces this rule. See Route.Guarded.
	Format3 *Rule `json:"format3,omitempty"`
}

// LimitsClients reports whether the rule requires an address, a password, a login or a certificate.
func (r *Rule) LimitsClients() bool {
	return len(r.AllowedSources) > 0 || r.BasicAuth != nil || slices.ContainsFunc(r.Steps, func(s Step) bool {
		return len(s.AllowedSources) > 0 || s.BasicAuth != nil || s.ForwardAuth != nil || s.ClientCertificate != nil
	})
}

// BasicAuth lists the users of a Rule.
type BasicAuth struct {
	Realm    string `json:"realm,omitempty"`
	Htpasswd string `json:"htpasswd"`
	// RemoveHeader hides the password from the backend, and UserHeader names a header for the user.
	RemoveHeader bool   `json:"removeHeader,omitempty"`
	UserHeader   string `json:"userHeader,omitempty"`
}

// Retry repeats requests that failed.
type Retry struct {
	Attempts int           `json:"attempts"`
	Backoff  time.Duration `json:"backoff,omitempty"`
	// Statuses are responses of a backend that are retried, besides connection errors.
	Statuses []int `json:"statuses,omitempty"`
}

// MatchType tells how a value is compared.
type MatchType string

// Match types. Prefix compares elements of a path, so /a matches /a/b and not /ab.
const (
	Exact             MatchType = "Exact"
	Prefix            MatchType = "Prefix"
	RegularExpression MatchType = "RegularExpression"
)

// Match accepts a request that fulfills all its conditions.
type Match struct {
	Path       *ValueMatch        `json:"path,omitempty"` // Name is empty
	Method     string             `json:"method,omitempty"`
	Headers    []ValueMatch       `json:"headers,omitempty"` // names are case-insensitive
	Query      []ValueMatch       `json:"query,omitempty"`
	Conditions []RequestCondition `json:"conditions,omitempty"`
}

// Part is a part of a request.
type Part string

// Parts of a request. PartClient is the address of the client.
const (
	PartClient Part = ""
	PartHost   Part = "host"
	PartPath   Part = "path"
	PartMethod Part = "method"
	PartHeader Part = "header"
	PartQuery  Part = "query"
)

// RequestCondition searches a part of a request for a regular expression, or compares the address of
// the client with CIDRs.
type RequestCondition struct {
	Part    Part     `json:"part,omitempty"`
	Name    string   `json:"name,omitempty"` // of a header or parameter
	Pattern string   `json:"pattern,omitempty"`
	Sources []string `json:"sources,omitempty"`
	Not     bool     `json:"not,omitempty"`
}

// ValueMatch compares a value. An empty Type is Exact.
type ValueMatch struct {
	Type  MatchType `json:"type,omitempty"`
	Name  string    `json:"name,omitempty"`
	Value string    `json:"value"`
}

// Filter changes a request or response, or answers the request. Exactly one field is set.
type Filter struct {
	RequestHeaders  *HeaderChange `json:"requestHeaders,omitempty"`
	ResponseHeaders *HeaderChange `json:"responseHeaders,omitempty"`
	Redirect        *Redirect     `json:"redirect,omitempty"`
	Rewrite         *Rewrite      `json:"rewrite,omitempty"`
	Mirror          *Mirror       `json:"mirror,omitempty"`
	CORS            *CORS         `json:"cors,omitempty"`
}

// Header is a name and a value.
type Header struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// HeaderChange sets, adds and removes headers, in this order.
type HeaderChange struct {
	Set    []Header `json:"set,omitempty"`
	Add    []Header `json:"add,omitempty"`
	Remove []string `json:"remove,omitempty"`
}

// PathChange replaces the whole path, or the prefix that the rule matched.
type PathChange struct {
	Full   *string `json:"full,omitempty"`
	Prefix *string `json:"prefix,omitempty"`
	// Pattern is a regular expression. If it is set, Full can refer to its groups, such as /$2.
	Pattern string `json:"pattern,omitempty"`
}

// Redirect answers with a redirect. Empty fields keep the part of the request.
type Redirect struct {
	Scheme   string      `json:"scheme,omitempty"`
	Hostname string      `json:"hostname,omitempty"`
	Path     *PathChange `json:"path,omitempty"`
	Port     int32       `json:"port,omitempty"`
	Status   int         `json:"status"`
}

// Rewrite changes the request before it is sent to a backend.
type Rewrite struct {
	Hostname string      `json:"hostname,omitempty"`
	Path     *PathChange `json:"path,omitempty"`
}

// Mirror sends a copy of Numerator of Denominator requests to a backend and ignores its response.
type Mirror struct {
	Backend     Backend `json:"backend"`
	Numerator   int32   `json:"numerator"`
	Denominator int32   `json:"denominator"`
}

// CORS answers preflight requests and adds the headers that allow requests from other origins.
type CORS struct {
	AllowOrigins     []string `json:"allowOrigins,omitempty"` // exact, with a wildcard, or *
	AllowMethods     []string `json:"allowMethods,omitempty"`
	AllowHeaders     []string `json:"allowHeaders,omitempty"`
	ExposeHeaders    []string `json:"exposeHeaders,omitempty"`
	AllowCredentials bool     `json:"allowCredentials,omitempty"`
	MaxAge           int32    `json:"maxAge,omitempty"` // seconds
	// OneLabel limits a wildcard to one label of the host name, as in ingress-nginx.
	OneLabel bool `json:"oneLabel,omitempty"`
}

// BackendProtocol is the protocol between the gateway and a backend.
type BackendProtocol string

// Backend protocols. HTTP1 includes WebSocket.
const (
	BackendHTTP1 BackendProtocol = ""
	BackendH2C   BackendProtocol = "h2c" // HTTP/2 without TLS, such as gRPC
)

// Backend is a port of a Service.
type Backend struct {
	Weight    int32  `json:"weight"`
	Namespace string `json:"namespace"`
	Service   string `json:"service"`
	// PortName is the name of the port in the EndpointSlices of the Service.
	PortName string          `json:"portName"`
	Protocol BackendProtocol `json:"protocol,omitempty"`
	TLS      *BackendTLS     `json:"tls,omitempty"`
	// Address is HOST:PORT of a Service of type ExternalName. It replaces the endpoints.
	Address string `json:"address,omitempty"`
	// Status is the response if the backend is invalid, for example because it does not exist.
	Status  int      `json:"status,omitempty"`
	Filters []Filter `json:"filters,omitempty"`
}

// BackendTLS configures TLS to a backend.
type BackendTLS struct {
	// ServerName is sent to the backend. Its certificate must be valid for one of SubjectAltNames or,
	// if there are none, for ServerName.
	ServerName      string   `json:"serverName,omitempty"`
	SubjectAltNames []string `json:"subjectAltNames,omitempty"` // DNS names and URIs
	// CAs contains PEM certificates. Empty is the CAs of the image.
	CAs string `json:"cas,omitempty"`
	// SkipVerify accepts every certificate.
	SkipVerify bool `json:"skipVerify,omitempty"`
	// ClientCertificate is the name of a Secret of KindCertificate.
	ClientCertificate string `json:"clientCertificate,omitempty"`
}

// Challenge is the response to an HTTP-01 challenge of an ACME server.
type Challenge struct {
	Host string `json:"host"`
	// Path starts with /.well-known/acme-challenge/.
	Path     string `json:"path"`
	Response string `json:"response"`
}
