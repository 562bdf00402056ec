package ingress

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/gateway/ingress/snippet"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

var (
	originAndURI = regexp.MustCompile(`^(https?://[^/?]+)(.*)$`)
	hostVariable = regexp.MustCompile(`\$\{(http_)?host\}`)
)

// externalAuth reads auth-url and what belongs to it. The origin can still contain the variable host.
func (c *compiler) externalAuth() (*routing.ForwardAuth, error) {
	var failed error
	template := func(name, text string) routing.Template {
		t, err := routing.ParseTemplate(text)
		if err != nil {
			failed = cmp.Or(failed, fmt.Errorf("%s: %w", name, err))
		}
		return t
	}
	address, method, redirect := c.nginx("auth-url"), c.nginx("auth-method"), c.nginx("auth-request-redirect")
	auth := &routing.ForwardAuth{
		Method: routing.Literal(cmp.Or(method, http.MethodGet)), CopyHeaders: c.list("auth-response-headers"), Cookies: []string{"*"},
		SignIn: template("auth-signin", signIn(c.nginx("auth-signin"), cmp.Or(c.nginx("auth-signin-redirect-param"), "rd"))),
		SetHeaders: []routing.HeaderEdit{
			{Name: "X-Original-Url", Value: "${scheme}://${http_host}${request_uri}"}, {Name: "X-Original-Method", Value: "${request_method}"},
			{Name: "X-Original-Uri", Value: "${request_uri}"}, {Name: "X-Sent-From", Value: "nginx-ingress-controller"},
			{Name: "X-Auth-Request-Redirect", Value: template("auth-request-redirect", cmp.Or(redirect, "$request_uri"))},
			{Name: "X-Forwarded-For", Value: "${remote_addr}"}, {Name: "X-Forwarded-Proto"}, {Name: "X-Forwarded-Host"}, {Name: "X-Forwarded-Port"},
			{Name: "X-Forwarded-Uri"}, {Name: "X-Forwarded-Method"}, // a trusted proxy may pass on those of a client
		},
	}
	reference, more := c.nginx(authHeaders), snippet.Translate(c.nginx("auth-snippet"), snippet.Options{})
	if address == "" {
		return nil, nil //nolint:nilnil // no authentication
	}
	parts := originAndURI.FindStringSubmatch(string(template("auth-url", address)))
	if parts == nil {
		return nil, errors.New("auth-url is not an HTTP URL")
	}
	if auth.Origin, auth.URI = parts[1], routing.Template(parts[2]); strings.HasPrefix(auth.Origin, "https:") {
		auth.TLS = &routing.BackendTLS{SkipVerify: true} // as in ingress-nginx
	}
	if reference != "" {
		config := c.found.configMaps[localName(c.in, reference)]
		if config == nil {
			return nil, fmt.Errorf("%s: %q is not a ConfigMap in the namespace of the Ingress", authHeaders, reference)
		}
		for _, name := range slices.Sorted(maps.Keys(config.Data)) {
			auth.SetHeaders = append(auth.SetHeaders, routing.HeaderEdit{Name: name, Value: template(authHeaders, config.Data[name])})
		}
	}
	conditional := slices.ContainsFunc(more.Request, func(s routing.Step) bool { return s.When != nil })
	if more.Closed != nil || conditional || len(more.Problems)+len(more.Rewrite)+len(more.Access)+len(more.Locations) > 0 {
		return nil, errors.New("auth-snippet supports only proxy_set_header with the variables of a request")
	}
	for _, s := range more.Request {
		auth.SetHeaders = append(auth.SetHeaders, s.RequestHeaders...)
	}
	return auth, failed
}

// signIn adds the URL of the request to that of a login page, unless it has this parameter.
func signIn(address, parameter string) string {
	_, query, _ := strings.Cut(address, "?")
	values, _ := url.ParseQuery(query) // the valid ones
	const back = "=$scheme://$http_host$escaped_request_uri"
	switch {
	case address == "" || values.Get(parameter) != "":
		return address
	case query == "":
		return strings.TrimSuffix(address, "?") + "?" + parameter + back
	}
	return address + "&" + parameter + back
}

// authFor returns the step that authenticates the requests for a host. In the origin, the name of the
// rule replaces $host. The header of a request would let clients choose who checks them.
func (c *compiler) authFor(host string) routing.Step {
	auth := *c.auth
	if host != "" && !strings.HasPrefix(host, "*") {
		auth.Origin = hostVariable.ReplaceAllLiteralString(auth.Origin, host)
	}
	if u, err := url.Parse(auth.Origin); err != nil || u.User != nil || strings.Contains(auth.Origin, "$") {
		c.rejectf("auth-url needs a host name without a password; $host stands only for the exact host of a rule")
	} else if err := routing.CheckAuthHost(u.Hostname()); err != nil {
		c.rejectf("auth-url: %s", err)
	}
	return routing.Step{ForwardAuth: &auth}
}
