package routing

import "time"

// Template is a text with variables of nginx, such as ${host}, and with the groups of a Condition,
// such as ${1}. $$ is a dollar sign. See Variables.
//
// ${current_uri} is the path and query after earlier steps, and ${and_args} the query after an ampersand.
type Template string

// Step checks, changes or answers a request before it reaches a backend. Steps run in their order, and
// each sees the responses of the later ones. Exactly one of the fields after Optional is set.
type Step struct {
	// When limits the step to some requests.
	When *Condition `json:"when,omitempty"`
	// Optional marks a step that does not limit access. A pod that does not know it serves the rule without it.
	Optional bool `json:"optional,omitempty"`

	Respond           *Response          `json:"respond,omitempty"`
	RedirectURL       *RedirectURL       `json:"redirectURL,omitempty"`
	ReplacePath       *ReplacePath       `json:"replacePath,omitempty"`
	SetURI            Template           `json:"setURI,omitempty"` // a path; a query precedes that of the request, unless it ends with ?
	RequestHeaders    []HeaderEdit       `json:"requestHeaders,omitempty"`
	ResponseHeaders   []HeaderEdit       `json:"responseHeaders,omitempty"`
	CORS              *CORS              `json:"cors,omitempty"`
	Compress          *Compress          `json:"compress,omitempty"`
	MaxBodySize       int64              `json:"maxBodySize,omitempty"`
	AllowedSources    []string           `json:"allowedSources,omitempty"`
	BasicAuth         *BasicAuth         `json:"basicAuth,omitempty"`
	ForwardAuth       *ForwardAuth       `json:"forwardAuth,omitempty"`
	ClientCertificate *ClientCertificate `json:"clientCertificate,omitempty"`
	RateLimit         *RateLimit         `json:"rateLimit,omitempty"`
	ErrorPage         *ErrorPage         `json:"errorPage,omitempty"`
}

// Condition searches a text for a regular expression.
type Condition struct {
	Subject Template `json:"subject"`
	Pattern string   `json:"pattern"`
	Not     bool     `json:"not,omitempty"`
	// And must be true as well.
	And *Condition `json:"and,omitempty"`
}

// Response answers a request.
type Response struct {
	Status   int      `json:"status"`
	Location Template `json:"location,omitempty"`
	Body     Template `json:"body,omitempty"` // plain text
}

// RedirectURL redirects a request if the replacement changes its URL. The status is 301 or 302 for GET,
// and 308 or 307 for other methods.
type RedirectURL struct {
	Pattern     string `json:"pattern"`
	Replacement string `json:"replacement"` // as for regexp.Expand
	Permanent   bool   `json:"permanent,omitempty"`
}

// ReplacePath replaces what a regular expression matches in the path.
type ReplacePath struct {
	Pattern     string `json:"pattern"`
	Replacement string `json:"replacement"` // as for regexp.Expand
}

// HeaderEdit sets a header, or removes it if the value is empty.
type HeaderEdit struct {
	Name  string   `json:"name"`
	Value Template `json:"value,omitempty"`
	Add   bool     `json:"add,omitempty"` // keeps the other values
	// Successful limits the edit to responses with a status below 400.
	Successful bool `json:"successful,omitempty"`
}

// Compress compresses responses with gzip.
type Compress struct {
	MinSize       int      `json:"minSize"`
	Types         []string `json:"types,omitempty"` // empty is all but ExcludedTypes
	ExcludedTypes []string `json:"excludedTypes,omitempty"`
}

// ForwardAuth asks another service whether a request is allowed. A status 2xx allows it.
type ForwardAuth struct {
	// Origin is the scheme and the host of the service. It has no variables, so that clients cannot
	// choose who checks them.
	Origin string   `json:"origin"`
	URI    Template `json:"uri"`
	// Method is that of the request to the service. It has no body.
	Method Template    `json:"method"`
	TLS    *BackendTLS `json:"tls,omitempty"`
	// OnlyHeaders lists the headers of the client that the service gets. Empty is all.
	OnlyHeaders []string     `json:"onlyHeaders,omitempty"`
	SetHeaders  []HeaderEdit `json:"setHeaders,omitempty"`
	// CopyHeaders and CopyPattern select the headers that the backend gets from the service, and never
	// from the client.
	CopyHeaders []string `json:"copyHeaders,omitempty"`
	CopyPattern string   `json:"copyPattern,omitempty"`
	// Cookies lists the cookies of the service that an allowed client gets. * is all.
	Cookies []string `json:"cookies,omitempty"`
	// SignIn is where clients are redirected to after the status 401.
	SignIn Template `json:"signIn,omitempty"`
	// Relay sends a rejecting response to the client, as Traefik does. Otherwise the client gets 401 or
	// 403, and 500 for any other status, as from nginx.
	Relay bool `json:"relay,omitempty"`
	// KeepLocation does not resolve a relative Location against the URL of the service.
	KeepLocation bool `json:"keepLocation,omitempty"`
}

// ClientCertificate verifies the certificates of clients, and describes them in the headers
// Ssl-Client-*. Clients with an invalid one get the status 400.
type ClientCertificate struct {
	CAs      string `json:"cas"`                // PEM
	Optional bool   `json:"optional,omitempty"` // accepts clients without a certificate
	AnyCA    bool   `json:"anyCA,omitempty"`    // accepts invalid ones, too
	Subject  string `json:"subject,omitempty"`  // regular expression; other subjects get the status 403
	Pass     bool   `json:"pass,omitempty"`     // sends the certificate to the backend
	// ErrorPage is where rejected clients are redirected to.
	ErrorPage string `json:"errorPage,omitempty"`
}

// RateLimit limits the requests of each client to each gateway pod.
type RateLimit struct {
	// Name identifies the counters. Steps of a Route with the same name share them.
	Name string `json:"name"`
	// Key identifies a client. Empty is its address.
	Key Template `json:"key,omitempty"`
	// Requests are allowed per Period, and Burst at once. Without a period, Requests is the number of
	// concurrent ones.
	Requests int           `json:"requests"`
	Period   time.Duration `json:"period,omitempty"`
	Burst    int           `json:"burst,omitempty"`
	Exempt   []string      `json:"exempt,omitempty"` // CIDRs
	Status   int           `json:"status"`
}

// ErrorPage replaces some responses with a page of another service. They keep their status.
type ErrorPage struct {
	// Statuses select the responses. The first range that contains the status applies.
	Statuses []StatusRange `json:"statuses"`
	// Origin is the scheme and the host of the service.
	Origin string `json:"origin"`
	// Backend has the endpoints that get the request.
	Backend *Backend `json:"backend,omitempty"`
	// URI can contain {status}, {originalStatus} and {url}, as in Traefik.
	URI string `json:"uri"`
	// OnlyHeaders lists the headers of the client that the service gets. Nil is all.
	OnlyHeaders []string `json:"onlyHeaders"`
	PassHost    bool     `json:"passHost,omitempty"`
}

// StatusRange contains the statuses from From to To. Status replaces them, unless it is 0.
type StatusRange struct {
	From   int `json:"from"`
	To     int `json:"to"`
	Status int `json:"status,omitempty"`
}

// Cookie contains the attributes of a sticky cookie.
type Cookie struct {
	Path     string `json:"path,omitempty"`
	Domain   string `json:"domain,omitempty"`
	SameSite string `json:"sameSite,omitempty"` // None, Lax or Strict
	MaxAge   int    `json:"maxAge,omitempty"`   // seconds
	HTTPOnly bool   `json:"httpOnly,omitempty"`
	Secure   bool   `json:"secure,omitempty"`
}
