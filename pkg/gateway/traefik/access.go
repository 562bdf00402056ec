package traefik

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

type basicAuth struct {
	Secret       string `json:"secret"`
	Realm        string `json:"realm"`
	RemoveHeader bool   `json:"removeHeader"`
	HeaderField  string `json:"headerField"`
}

// addTo accepts a Secret with one key that has the output of htpasswd, or with a name and a password.
func (o *basicAuth) addTo(c *chain) error {
	data, err := c.secret(o.Secret)
	if err != nil {
		return err
	}
	auth := &routing.BasicAuth{Realm: cmp.Or(o.Realm, "traefik"), RemoveHeader: o.RemoveHeader, UserHeader: o.HeaderField}
	user, password := data[corev1.BasicAuthUsernameKey], data[corev1.BasicAuthPasswordKey]
	switch values := slices.Collect(maps.Values(data)); {
	case len(user) > 0 && len(password) > 0:
		auth.Htpasswd = routing.HtpasswdOf(string(user), string(password), string(c.current.UID))
	case len(values) == 1:
		auth.Htpasswd = string(values[0])
	default:
		return fmt.Errorf("the Secret %s needs one key with the output of htpasswd, or the keys username and password", o.Secret)
	}
	if _, err := routing.ParseUsers(auth.Htpasswd); err != nil {
		return fmt.Errorf("the Secret %s: %w", o.Secret, err)
	}
	return c.step(nil, routing.Step{BasicAuth: auth})
}

type ipStrategy struct {
	Depth       int      `json:"depth"`
	ExcludedIPs []string `json:"excludedIPs"`
}

// check fails if the strategy takes the address from a header.
func (s ipStrategy) check() error {
	if s.Depth > 0 || len(s.ExcludedIPs) > 0 {
		return errors.New("ipStrategy is not supported: remove it, and list your proxies in the setting gateway.trustedProxies")
	}
	return nil
}

type ipAllowList struct {
	SourceRange      []string   `json:"sourceRange"`
	RejectStatusCode int        `json:"rejectStatusCode"`
	IPStrategy       ipStrategy `json:"ipStrategy"`
}

func (o *ipAllowList) addTo(c *chain) error {
	sources, err := routing.ParseCIDRs(o.SourceRange)
	if len(o.SourceRange) == 0 {
		err = errors.New("sourceRange is empty")
	}
	if err := cmp.Or(err, o.IPStrategy.check()); err != nil {
		return err
	}
	if o.RejectStatusCode != 0 && o.RejectStatusCode != http.StatusForbidden {
		c.problemf("rejectStatusCode has no effect: other clients get the status 403")
	}
	return c.step(nil, routing.Step{AllowedSources: sources})
}

type forwardAuth struct {
	Address                  string   `json:"address"`
	AuthRequestHeaders       []string `json:"authRequestHeaders"`
	AuthResponseHeaders      []string `json:"authResponseHeaders"`
	AuthResponseHeadersRegex string   `json:"authResponseHeadersRegex"`
	AddAuthCookiesToResponse []string `json:"addAuthCookiesToResponse"`
	AuthSigninURL            string   `json:"authSigninURL"`
	PreserveLocationHeader   bool     `json:"preserveLocationHeader"`
	PreserveRequestMethod    bool     `json:"preserveRequestMethod"`
	ForwardBody              bool     `json:"forwardBody"`
	TLS                      struct {
		CASecret           string `json:"caSecret"`
		InsecureSkipVerify bool   `json:"insecureSkipVerify"`
	} `json:"tls"`

	// The setting gateway.trustedProxies replaces the first field. The others concern buffers and logs.
	TrustForwardHeader  bool   `json:"trustForwardHeader"`
	MaxBodySize         int64  `json:"maxBodySize"`
	MaxResponseBodySize int64  `json:"maxResponseBodySize"`
	HeaderField         string `json:"headerField"`
}

// forwarded are the headers from which the service learns the request.
var forwarded = []routing.HeaderEdit{
	{Name: "X-Forwarded-Method", Value: "${request_method}"}, {Name: "X-Forwarded-Proto", Value: "${scheme}"}, {Name: "X-Forwarded-Host", Value: "${http_host}"},
	{Name: "X-Forwarded-Uri", Value: "${current_uri}"}, {Name: "X-Forwarded-For", Value: "${remote_addr}"},
}

func (o *forwardAuth) addTo(c *chain) error {
	u, err := url.Parse(o.Address)
	if err != nil || u.Host == "" || u.User != nil || u.Scheme != "http" && u.Scheme != "https" {
		return errors.New("the address of forwardAuth is not an HTTP URL without a password")
	}
	if err := routing.CheckAuthHost(u.Hostname()); err != nil {
		return err
	}
	if o.ForwardBody {
		return errors.New("forwardBody is not supported")
	}
	auth := &routing.ForwardAuth{
		Origin: u.Scheme + "://" + u.Host, URI: routing.Literal(u.RequestURI()), Method: http.MethodGet, OnlyHeaders: o.AuthRequestHeaders, SetHeaders: forwarded,
		CopyHeaders: o.AuthResponseHeaders, CopyPattern: o.AuthResponseHeadersRegex, Cookies: o.AddAuthCookiesToResponse,
		SignIn: routing.Literal(o.AuthSigninURL), Relay: true, KeepLocation: o.PreserveLocationHeader,
	}
	if o.PreserveRequestMethod {
		auth.Method = "${request_method}"
	}
	if u.Scheme == "https" {
		auth.TLS = &routing.BackendTLS{SkipVerify: o.TLS.InsecureSkipVerify}
	}
	if auth.TLS != nil && o.TLS.CASecret != "" {
		data, err := c.secret(o.TLS.CASecret)
		if auth.TLS.CAs = cmp.Or(string(data["tls.ca"]), string(data["ca.crt"])); !strings.Contains(auth.TLS.CAs, "CERTIFICATE") {
			return cmp.Or(err, fmt.Errorf("the Secret %s has no certificate in tls.ca or ca.crt", o.TLS.CASecret))
		}
	}
	return c.step([]string{auth.CopyPattern}, routing.Step{ForwardAuth: auth})
}
