package ingress

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/gateway/traefik"
)

// nginxDefaults are the headers that ingress-nginx sets without an annotation.
var nginxDefaults = []routing.Step{
	routing.HSTS("max-age=31536000; includeSubDomains"),
	{RequestHeaders: []routing.HeaderEdit{
		{Name: "X-Request-Id", Value: "${request_id}"}, {Name: "X-Scheme", Value: "${scheme}"}, {Name: "X-Forwarded-Scheme", Value: "${scheme}"}, {Name: "Proxy"},
	}},
}

// readSteps reads the steps of all rules, in the order of the phases of nginx.
func (c *compiler) readSteps() {
	if c.class.name == nginxClass {
		c.route.Steps = nginxDefaults
	}
	var err error
	if c.auth, err = c.externalAuth(); err != nil {
		c.rejectf("%s", err)
	}
	if c.certificate, err = c.clientCertificate(); err != nil {
		c.rejectf("%s", err)
	}
	all := c.readSnippets()
	c.before = slices.Concat(all.Response, c.certificate, all.Rewrite, c.rateLimits(), c.accessSteps(all.Access), c.middlewares())
	c.after = all.Request
	if (len(c.before)+len(c.after))*countRules(c.in) > maxSteps {
		c.before, c.after = nil, nil
		c.rejectf("its snippets and Middlewares are too long for so many paths: divide it")
	}
}

// stepsFor returns the steps of the rules for a host.
func (c *compiler) stepsFor(host string) []routing.Step {
	shared := c.sharedBy(host).steps
	if c.auth == nil {
		return slices.Concat(shared, c.before, c.after)
	}
	return slices.Concat(shared, c.before, []routing.Step{c.authFor(host)}, c.after)
}

// middlewares returns the steps of the Middlewares that an annotation names.
func (c *compiler) middlewares() []routing.Step {
	var references []traefik.Reference
	for name := range strings.SplitSeq(c.traefik("router.middlewares"), ",") {
		if name = strings.TrimSpace(name); name != "" {
			references = append(references, traefik.Reference{Name: name})
		}
	}
	steps, problems, err := traefik.Compile(c.found.traefik, c.in.Namespace, references)
	for _, p := range problems {
		c.problemf("%s", p)
	}
	if err != nil {
		c.rejectf("%s", err)
	}
	return steps
}

// rateLimits returns the limits for each client. They are optional, because they keep no client out.
func (c *compiler) rateLimits() (steps []routing.Step) {
	exempt, err := routing.ParseCIDRs(append(c.list("limit-allowlist"), c.list("limit-whitelist")...))
	if err != nil {
		c.problemf("limit-allowlist: %s", err)
	}
	multiplier := cmp.Or(c.number("limit-burst-multiplier"), 5)
	for _, l := range []routing.RateLimit{{Name: "limit-connections"}, {Name: "limit-rps", Period: time.Second}, {Name: "limit-rpm", Period: time.Minute}} {
		if l.Requests = c.number(l.Name); l.Requests > 0 {
			l.Burst, l.Exempt, l.Status = l.Requests*multiplier+1, exempt, http.StatusServiceUnavailable
			steps = append(steps, routing.Step{Optional: true, RateLimit: &l})
		}
	}
	return steps
}

// clientCertificate returns the step that verifies the certificates of clients, if there is one.
func (c *compiler) clientCertificate() ([]routing.Step, error) {
	reference, mode := c.nginx(clientCASecret), c.nginx("auth-tls-verify-client")
	check := &routing.ClientCertificate{
		Optional: mode == "optional", AnyCA: mode == "optional_no_ca", Subject: c.nginx("auth-tls-match-cn"),
		Pass: c.enabled("auth-tls-pass-certificate-to-upstream", false), ErrorPage: c.nginx("auth-tls-error-page"),
	}
	if reference != "" && mode == "off" && check.Subject != "" {
		return nil, errors.New("auth-tls-match-cn rejects all clients, because auth-tls-verify-client is off")
	}
	if page := check.ErrorPage; strings.HasPrefix(page, "@") || strings.Contains(page, "$") {
		c.problemf("auth-tls-error-page: %q is not a URL without variables", page)
		check.ErrorPage = ""
	}
	if reference == "" || mode == "off" {
		return nil, nil
	}
	secret := c.found.secrets[localName(c.in, reference)]
	switch _, err := routing.CompileExpression(check.Subject, false); {
	case err != nil:
		return nil, fmt.Errorf("auth-tls-match-cn: %w", err)
	case secret == nil || secret != assumedSecret && !x509.NewCertPool().AppendCertsFromPEM(secret.Data["ca.crt"]):
		return nil, fmt.Errorf("%s: %q is not a Secret in the namespace of the Ingress with certificates in ca.crt", clientCASecret, reference)
	case len(secret.Data["ca.crl"]) > 0:
		return nil, fmt.Errorf("%s: revocation lists are not supported", clientCASecret)
	}
	check.CAs = string(secret.Data["ca.crt"])
	return []routing.Step{{ClientCertificate: check}}, nil
}
