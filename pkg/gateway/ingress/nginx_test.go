package ingress

import (
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/pki"
)

// users has the user ann with the password secret, from htpasswd -s.
const (
	users    = "\n---\n{apiVersion: v1, kind: Secret, metadata: {name: users}, data: {auth: YW5uOntTSEF9NWVuNkc2TWV6UnJvVDNYS3FrZFBPbVkvQmZRPQ==}}"
	password = "Authorization: Basic YW5uOnNlY3JldA=="
)

func withoutPaths(annotations string) string {
	before, _, _ := strings.Cut(ingressWith("nginx", annotations), ", http:")
	return before + "}]}}\n"
}

// The sources are files of ingress-nginx: template.go, nginx.tmpl and those below rootfs/etc/nginx/lua.
func TestClassNginxBehavesLikeIngressNginx(t *testing.T) {
	behaviors{
		"a target that equals the path does not rewrite (buildProxyPass)": {ingressWith("nginx", "n/rewrite-target: /"), `GET /assets/app.js => web got GET a.test/assets/app.js$`},
		"a rewrite makes paths expressions without case (enforceRegexModifier)": {ingressWith("nginx", "n/rewrite-target: /", "Prefix /shop web", "Prefix / api"), `
			GET /SHOPPING/cart?a=1 => web got GET a.test/?a=1$
			GET /other => api got GET a.test/other$`},
		"the longest expression is first (ingress-path-matching.md)": {ingressWith("nginx", "n/use-regex: 'true'", "Specific /foo/bar/bar web", "Specific /foo/bar/[A-Z0-9]{3} api"), `GET /foo/bar/bar => api got`},
		"a target can have a query (ngx_http_rewrite_module)": {ingressWith("nginx", "n/rewrite-target: '/show.php?id=$1'", "Specific /item/(.*) web"), `
			GET /item/7?a=1 => a.test/show.php?id=7&a=1$
			GET /item/7&admin=1 => a.test/show.php?id=7%26admin=1$`},
		"a target with a scheme redirects (ngx_http_rewrite_module)": {ingressWith("nginx", "n/rewrite-target: 'https://b.test/$1'", "Specific /old/(.*) web"), `GET /old/x?a=1 => status 302 | < Location: https://b.test/x?a=1$`},
		"only the type Prefix compares elements (buildLocation)": {ingressWith("nginx", "", "Specific /report web", "Prefix /app api", "Exact /report/a api"), `
			GET /report.php => web got
			GET /report/a => api got
			GET /app/a => api got
			GET /app.js => status 404`},
		"port 443 has no TLS (buildProxyPass)": {ingressWith("nginx", "", "Prefix / web:443"), `GET / => web got`},
		"TLS redirects and has HSTS (lua_ingress.lua)": {withTLS(ingressWith("nginx", "")), `
			GET /a => status 308 | < Location: https://a.test/a$ | !Strict-Transport
			GET https://a.test/ | Proxy: x | X-Scheme: ftp => < Strict-Transport-Security: max-age=31536000; includeSubDomains$ | > X-Scheme: https$ | > X-Request-Id: | !> Proxy:`},
		"the backend gets no password (nginx.tmpl)": {ingressWith("nginx", "n/auth-type: basic, n/auth-secret: users") + users, `
			GET / => status 401
			GET / | ` + password + ` => web got | !> Authorization`},
		"the cookie has the path of the rule (sticky.lua)": {ingressWith("nginx", "n/affinity: cookie, n/session-cookie-samesite: None, n/session-cookie-secure: 'true', n/session-cookie-max-age: '600'", "Prefix /api api"),
			`GET /api/a => < Set-Cookie: INGRESSCOOKIE= | ; Path=/api; Max-Age=600; HttpOnly; Secure; SameSite=None$`},
		"a redirect is the URL as written (nginx.tmpl)": {ingressWith("nginx", "n/permanent-redirect: 'https://b.test/?from=$host'"), `GET /a?b => status 301 | < Location: https://b.test/?from=a.test$`},
		"app-root precedes the path (nginx.tmpl)":       {ingressWith("nginx", "n/app-root: /app", "Exact / web"), `GET / => status 302 | < Location: http://a.test/app$`},
		"a rate limit allows a burst (buildRateLimit)": {ingressWith("nginx", "n/limit-rpm: '1', n/limit-burst-multiplier: '1'", "Prefix /a web", "Prefix /b api"), `
			GET /a => status 200
			GET /b => status 200
			GET /a => status 503`},
		"listed clients have no limit (nginx.tmpl)":   {ingressWith("nginx", "n/limit-rpm: '1', n/limit-burst-multiplier: '1', n/limit-allowlist: 192.0.2.0/24"), strings.Repeat("GET / => status 200\n", 3)},
		"finished requests do not count (limit_conn)": {ingressWith("nginx", "n/limit-connections: '1'"), strings.Repeat("GET / => status 200\n", 3)},
		"annotations of Traefik have no effect": {ingressWith("nginx", "t/router.entrypoints: websecure"), `
			GET / => web got
			event => no effect in the class nginx`},
		"values that change something are reported": {ingressWith("nginx", "n/proxy-cookie-path: '/a /b', n/proxy-http-version: '1.1', n/upstream-vhost: $service_name, n/satisfy: any"),
			`event => proxy-cookie-path | upstream-vhost | satisfy | !proxy-http-version`},
		"a host without paths can redirect (createServers)":    {withoutPaths("n/permanent-redirect: 'https://b.test$request_uri'"), `GET /a?b => status 301 | < Location: https://b.test/a?b$`},
		"also with a snippet (createServers)":                  {withoutPaths("n/server-snippet: 'return 302 https://b.test;'"), `GET /a => status 302`},
		"app-root can have a query (nginx.tmpl)":               {ingressWith("nginx", "n/app-root: '/ui?a=1#/start'"), `GET / => < Location: http://a.test/ui?a=1#/start$`},
		"app-root is no URL (rewrite/main.go)":                 {ingressWith("nginx", "n/app-root: 'https://b.test/'"), "GET / => web got\nevent => app-root"},
		"an empty list allows no client (ipallowlist/main.go)": {ingressWith("nginx", "n/whitelist-source-range: ''"), "GET / => status 503\nevent => is empty"},
		"the newer list replaces the older (checkAnnotation)":  {ingressWith("nginx", "n/whitelist-source-range: 192.0.2.1, n/allowlist-source-range: 10.0.0.1"), `GET / => status 403`},
		"a wildcard is one label (buildOriginRegex)": {ingressWith("nginx", "n/enable-cors: 'true', n/cors-allow-origin: 'https://*.b.test, $http_origin'"), `
			GET / | Origin: https://x.b.test => < Access-Control-Allow-Origin: https://x.b.test$
			GET / | Origin: https://x.y.b.test => !Access-Control-Allow-Origin
			event => cors-allow-origin: "`},
		"a login of the controller is reported":      {ingressWith("nginx", "n/enable-global-auth: 'true'"), `event => enable-global-auth`},
		"limits of the controller of F5 stay closed": {ingressWith("nginx", "nginx.org/basic-auth-secret: users, nginx.org/rewrites: x"), "GET / => status 503\nevent => basic-auth-secret | nginx.org/rewrites"},
		"limits with the old prefix close a site":    {ingressWith("nginx", "ingress.kubernetes.io/auth-type: basic, ingress.kubernetes.io/ssl-redirect: 'true'"), "GET / => status 503\nevent => auth-type | !ssl-redirect"},
		"an invalid path of a protected Ingress stays closed": {ingressWith("nginx", "n/use-regex: 'true', n/whitelist-source-range: 10.0.0.1", "Specific /admin/(?!x) web") + ingressWith("nginx", ""), `
			GET /admin/a => status 503
			GET /a => status 200
			event => not a regular expression`},
	}.run(t)
}

// The annotations are those of the guides of oauth2-proxy, Authelia and Authentik.
func TestAuthURLBehavesLikeAuthRequest(t *testing.T) {
	behaviors{
		"oauth2-proxy": {ingressWith("nginx", `n/auth-url: 'https://$host/oauth2/auth', n/auth-signin: 'https://$host/oauth2/start?rd=$escaped_request_uri', n/auth-response-headers: 'Remote-Asked, Remote-Groups'`), `
			GET /a?b=c => status 302 | < Location: https://a.test/oauth2/start?rd=%2Fa%3Fb%3Dc$ | !web got
			GET / | Answer: 403 => status 403 | !auth got
			GET / | Answer: 302 => status 500
			POST http://a.test:99/a | Cookie: user=ann | Remote-Groups: admin | Remote_Groups: admin | Body: x => web got POST | < Set-Cookie: session=new$ | !admin | > Remote-Asked: GET https://a.test/oauth2/auth for http://a.test:99/a$`},
		"Authelia": {ingressWith("nginx", `n/auth-url: 'http://authelia.auth.svc/api/authz/auth-request', n/auth-method: GET, n/auth-signin: 'https://auth.test?rm=$request_method'`), `
			PUT /a => < Location: https://auth.test?rm=PUT&rd=http://a.test%2Fa$
			GET / | Cookie: user=ann => web got | !> Remote-User`},
		"Authentik": {ingressWith("nginx", `n/auth-url: 'http://outpost.test/auth', n/auth-response-headers: Remote-Asked, n/auth-snippet: 'proxy_set_header X-Forwarded-Uri ,$http_host;'`), `
			GET / => status 401
			GET / | Cookie: user=ann => for http://a.test/,a.test$`},
		"auth_request_set": {ingressWith("nginx", `n/auth-url: 'http://auth.test', n/configuration-snippet: 'auth_request_set $user $upstream_http_remote_user; proxy_set_header X-User $user;'`),
			`GET / | Cookie: user=ann | X-User: root => > X-User: ann$`},
		"a snippet that could skip the check": {ingressWith("nginx", `n/auth-url: 'http://auth.test', n/auth-snippet: 'if ($request_method = OPTIONS) { return 200; }'`), `
			GET / | Cookie: user=ann => status 503
			event => auth-snippet`},
	}.run(t)
}

// The sources are the pages of nginx about each directive, and the README of headers-more.
func TestSnippets(t *testing.T) {
	snippet := func(kind, text string, paths ...string) string {
		return ingressWith("nginx", fmt.Sprintf("n/%s-snippet: %q", kind, text), paths...)
	}
	behaviors{
		"headers": {snippet("configuration", "# allow this\nadd_header X-Frame-Options deny; more_set_headers 'A: 1' \"B: ${host}\"; more_set_headers 'A: 2'; proxy_hide_header X-Powered-By;"+
			"proxy_set_header Upgrade $http_upgrade; proxy_set_header X-Uri $request_uri; proxy_set_header Host b.test;"),
			`GET /a => web got GET b.test/a | < X-Frame-Options: deny$ | < A: 2$ | < B: a.test$ | !X-Powered-By | > X-Uri: /a$`},
		"a header with an unknown variable is removed": {snippet("configuration", "proxy_set_header X-User $ssl_client_s_dn;"), `
			GET / | X-User: root => web got | !root
			event => ssl_client_s_dn`},
		"locations": {snippet("server", `location = /old { return 301 /new; } location /private/ { deny all; } location ~* \.(ini|bak)$ { return 404; } location ~ ^/u/(\w+) { return 302 /users/$1; }`, "Prefix / web", "Prefix /long/path api"), `
			GET / => web got
			GET /old => status 301 | < Location: http://a.test/new$
			GET /old/a => web got
			GET /private/a => status 403
			GET //%70rivate/a => status 403
			GET /long/path/a.INI => status 404
			GET /u/ann => < Location: http://a.test/users/ann$`},
		"addresses": {snippet("server", "location /a { allow 192.0.2.0/24; deny all; } location /b { deny 192.0.2.1; allow 192.0.2.0/24; deny all; add_header A b; }"), `
			GET /a => web got | !< A:
			GET /b => status 403
			GET /c => web got`},
		"conditions": {snippet("configuration", `if ($http_user_agent ~* "(bot)") { return 403; } if ($host != 'a.test') { return 500; } rewrite ^/old/(.*)$ /new/$1 permanent; rewrite ^/v1(.*) /api$1 break;`), `
			GET / | User-Agent: a BOT => status 403
			GET /old/a%20b?c => status 301 | < Location: http://a.test/new/a%20b?c$
			GET /v1/a => a.test/api/a$`},
		"an unknown limit closes its location": {snippet("server", "location /admin { auth_basic x; }"), `
			GET /admin => status 503
			GET / => web got
			event => location /admin`},
		"an unknown condition closes all": {snippet("server", "if ($geoip_country_code = XX) { return 403; }"), "GET / => status 503\nevent => geoip"},
		"an invalid limit closes all":     {snippet("server", "location /a { deny all; "), "GET / => status 503\nevent => invalid"},
		"a location keeps the checks":     {ingressWith("nginx", "n/auth-type: basic, n/auth-secret: users, n/server-snippet: 'location /a { allow all; }'") + users, `GET /a => status 401`},
	}.run(t)
}

func TestClassKelpKeepsItsBehavior(t *testing.T) {
	const declared = "\n---\n{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: traefik}, spec: {controller: kelp.io/gateway}}"
	behaviors{
		"paths, headers and cookies": {withTLS(ingressWith("kelp", "n/affinity: cookie, n/auth-type: basic, n/auth-secret: users", "Specific /report web")) + users, `
			GET /report => status 308
			GET https://a.test/report.php => status 404
			GET https://a.test/report | ` + password + ` => > Authorization | ; Path=/; HttpOnly; SameSite=Lax$ | !Strict-Transport | !> X-Scheme`},
		"router.tls is reported": {ingressWith("kelp", "t/router.tls: 'true'"), "GET / => web got\nevent => only in the class traefik"},
		"a declared class keeps the annotations of the other controller": {ingressWith("traefik", "n/rewrite-target: /b", "Prefix /a web") + declared, "GET /a => a.test/b$\nevent => kelp applies"},
	}.run(t)
}

// The source is the page about client certificates of ingress-nginx.
func TestClientCertificates(t *testing.T) {
	t.Parallel()
	issue := func() (string, []*x509.Certificate) {
		ca, err := pki.NewCA("ann", time.Now())
		if err != nil {
			t.Fatal(err)
		}
		chain, err := pki.ParseChain(ca.Cert)
		if err != nil {
			t.Fatal(err)
		}
		return "\n---\n{apiVersion: v1, kind: Secret, metadata: {name: ca}, data: {ca.crt: " + base64.StdEncoding.EncodeToString(ca.Cert) + "}}", chain
	}
	secret, valid := issue()
	_, foreign := issue()
	for _, c := range []struct {
		more   string
		chain  []*x509.Certificate
		script string
	}{
		{"", valid, "GET https://a.test/ => > Ssl-Client-Verify: SUCCESS$ | CN=ann | !Ssl-Client-Cert\nGET / => status 400"},
		{"", nil, "GET https://a.test/ => status 400"},
		{"n/auth-tls-verify-client: optional", foreign, "GET https://a.test/ => status 400"},
		{"n/auth-tls-verify-client: optional", nil, "GET https://a.test/ | Ssl-Client-Subject-Dn: CN=root => > Ssl-Client-Verify: NONE$ | !root"},
		{"n/auth-tls-match-cn: CN=bob", valid, "GET https://a.test/ => status 403"},
		{"n/auth-tls-pass-certificate-to-upstream: 'true'", valid, "GET https://a.test/ => > Ssl-Client-Cert: -----BEGIN%20CERTIFICATE"},
	} {
		s := newSite(t, ingressWith("nginx", "n/auth-tls-secret: default/ca, "+c.more)+secret)
		s.client.PeerCertificates = c.chain
		if s.expect(c.script); !s.table.Port(443).HostOf("a.test").ChecksClients {
			t.Error("the handshake requests no certificate")
		}
	}
}

// Unlike ingress-nginx, kelp never drops a limit of access for it.
func TestPassthroughNeedsAnIngressWithoutChecks(t *testing.T) {
	t.Parallel()
	const on = "n/ssl-passthrough: 'true'"
	for manifest, want := range map[string]bool{
		ingressWith("nginx", on): true, ingressWith("kelp", on): false, ingressWith("nginx", on, "Prefix /a web"): false,
		ingressWith("nginx", on+", n/whitelist-source-range: 10.0.0.1"): false,
	} {
		if s := newSite(t, manifest); (s.table.Port(443).HostOf("a.test").Stream != nil) != want || (s.problems == "") != want {
			t.Errorf("%s: want passthrough %t, and an event otherwise; got %q", manifest, want, s.problems)
		}
	}
}
