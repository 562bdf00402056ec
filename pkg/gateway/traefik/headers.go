package traefik

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

type headers struct {
	CustomRequestHeaders  map[string]string `json:"customRequestHeaders"`
	CustomResponseHeaders map[string]string `json:"customResponseHeaders"`

	AllowCredentials bool     `json:"accessControlAllowCredentials"`
	AllowHeaders     []string `json:"accessControlAllowHeaders"`
	AllowMethods     []string `json:"accessControlAllowMethods"`
	AllowOrigins     []string `json:"accessControlAllowOriginList"`
	ExposeHeaders    []string `json:"accessControlExposeHeaders"`
	MaxAge           int32    `json:"accessControlMaxAge"`
	AddVaryHeader    bool     `json:"addVaryHeader"` // the gateway always adds it

	AllowedHosts []string `json:"allowedHosts"`
	// The setting gateway.trustedProxies replaces these two.
	HostsProxyHeaders []string          `json:"hostsProxyHeaders"`
	SSLProxyHeaders   map[string]string `json:"sslProxyHeaders"`
	SSLRedirect       bool              `json:"sslRedirect"`

	STSSeconds           int64 `json:"stsSeconds"`
	STSIncludeSubdomains bool  `json:"stsIncludeSubdomains"`
	STSPreload           bool  `json:"stsPreload"`
	ForceSTSHeader       bool  `json:"forceSTSHeader"`

	FrameDeny                       bool   `json:"frameDeny"`
	CustomFrameOptionsValue         string `json:"customFrameOptionsValue"`
	ContentTypeNosniff              bool   `json:"contentTypeNosniff"`
	BrowserXSSFilter                bool   `json:"browserXssFilter"`
	CustomBrowserXSSValue           string `json:"customBrowserXSSValue"`
	ContentSecurityPolicy           string `json:"contentSecurityPolicy"`
	ContentSecurityPolicyReportOnly string `json:"contentSecurityPolicyReportOnly"`
	ReferrerPolicy                  string `json:"referrerPolicy"`
	PermissionsPolicy               string `json:"permissionsPolicy"`
	FeaturePolicy                   string `json:"featurePolicy"`
}

func (o *headers) addTo(c *chain) error {
	var steps []routing.Step
	if len(o.AllowedHosts) > 0 {
		var names []string
		for _, name := range o.AllowedHosts {
			names = append(names, regexp.QuoteMeta(name))
		}
		other := &routing.Condition{Subject: "${http_host}", Pattern: "(?i)^(?:" + strings.Join(names, "|") + ")$", Not: true}
		if err := c.step([]string{other.Pattern}, routing.Step{When: other, Respond: &routing.Response{Status: http.StatusInternalServerError}}); err != nil {
			return err
		}
	}
	if o.SSLRedirect {
		if err := (&redirectScheme{Scheme: "https", Permanent: true}).addTo(c); err != nil {
			return err
		}
	}
	if edits := c.edits(o.responseHeaders()); len(edits) > 0 {
		steps = append(steps, routing.Step{ResponseHeaders: edits})
	}
	if o.STSSeconds > 0 {
		value := fmt.Sprint("max-age=", o.STSSeconds, when(o.STSIncludeSubdomains, "; includeSubDomains"), when(o.STSPreload, "; preload"))
		step := routing.HSTS(value)
		if o.ForceSTSHeader {
			step.When = nil
		}
		steps = append(steps, step)
	}
	if len(o.AllowOrigins) > 0 {
		steps = append(steps, routing.Step{CORS: &routing.CORS{
			AllowOrigins: o.AllowOrigins, AllowMethods: o.AllowMethods, AllowHeaders: o.AllowHeaders, ExposeHeaders: o.ExposeHeaders, AllowCredentials: o.AllowCredentials, MaxAge: o.MaxAge,
		}})
	}
	if edits := c.edits(o.CustomRequestHeaders); len(edits) > 0 {
		steps = append(steps, routing.Step{RequestHeaders: edits})
	}
	return c.step(nil, steps...)
}

// responseHeaders returns the headers of all responses. An empty value removes one.
func (o *headers) responseHeaders() map[string]string {
	all := map[string]string{
		"X-Frame-Options":                     cmp.Or(o.CustomFrameOptionsValue, when(o.FrameDeny, "DENY")),
		"X-Content-Type-Options":              when(o.ContentTypeNosniff, "nosniff"),
		"X-Xss-Protection":                    cmp.Or(o.CustomBrowserXSSValue, when(o.BrowserXSSFilter, "1; mode=block")),
		"Content-Security-Policy":             o.ContentSecurityPolicy,
		"Content-Security-Policy-Report-Only": o.ContentSecurityPolicyReportOnly,
		"Referrer-Policy":                     o.ReferrerPolicy,
		"Permissions-Policy":                  o.PermissionsPolicy,
		"Feature-Policy":                      o.FeaturePolicy,
	}
	maps.DeleteFunc(all, func(_, value string) bool { return value == "" })
	for name, value := range o.CustomResponseHeaders {
		name = http.CanonicalHeaderKey(name)
		all[name] = cmp.Or(all[name], value)
	}
	return all
}

func (c *chain) edits(values map[string]string) []routing.HeaderEdit {
	var edits []routing.HeaderEdit
	for _, name := range slices.Sorted(maps.Keys(values)) {
		value := strings.Join(strings.Fields(values[name]), " ") // YAML has policies in several lines
		switch {
		case strings.EqualFold(name, "Connection") || strings.EqualFold(name, "Upgrade"): // WebSockets need no setting
		case !routing.CanSetHeader(name, value):
			c.problemf("the header %q is invalid, or belongs to the connection", name)
		default:
			edits = append(edits, routing.HeaderEdit{Name: name, Value: routing.Literal(value)})
		}
	}
	return edits
}

func when(condition bool, text string) string {
	if condition {
		return text
	}
	return ""
}
