package ingress

import (
	"strings"
	"testing"
)

func withDefault(ingress string) string {
	return strings.Replace(ingress, "spec: {", "spec: {defaultBackend: {service: {name: api, port: {number: 80}}}, ", 1)
}

func withoutRules(ingress string) string {
	before, _, _ := strings.Cut(ingress, ", rules:")
	return before + "}}\n"
}

func named(name, ingress string) string {
	return strings.Replace(ingress, "{name: web, annotations", "{name: "+name+", annotations", 1)
}

// The sources are createServers of ingress-nginx, and loadConfigurationFromIngresses of Traefik.
func TestDefaultBackendsServeOnlyWhatTheirControllerDoes(t *testing.T) {
	const deny = "n/server-snippet: 'location /admin { deny all; }'"
	behaviors{
		"nginx uses it for the hosts of the rules": {withDefault(ingressWith("nginx", "", "Prefix /a web")), "GET /b => api got\nGET http://b.test/ => status 404"},
		"Traefik ignores it next to rules":         {withDefault(ingressWith("traefik", "", "Prefix /a web")), "GET /a => web got\nGET /b => status 404\nevent => defaultBackend"},
		"Traefik uses it without rules":            {withDefault(withoutRules(ingressWith("traefik", ""))), "GET /b => api got"},
		"locations protect it without rules":       {withDefault(withoutRules(ingressWith("nginx", deny))), "GET /b => api got\nGET /admin => status 403"},
		"and for other hosts":                      {withDefault(ingressWith("kelp", deny)), "GET http://b.test/ => api got\nGET http://b.test/admin => status 403"},
		"an Ingress without a backend is reported": {withoutPaths(""), "GET / => status 404\nevent => no path"},
	}.run(t)
}

// The source is createServers of ingress-nginx, with its page about client certificates.
func TestIngressesOfOneHostShareItsServer(t *testing.T) {
	api := named("api", ingressWith("nginx", "", "Prefix /api api"))
	solver := named("solver", ingressWith("nginx", "", "Specific /.well-known/acme-challenge/x api"))
	certificates := ingressWith("nginx", "n/auth-tls-secret: default/ca") + "---\n{apiVersion: v1, kind: Secret, metadata: {name: ca}}"
	snippet := func(text string) string { return ingressWith("nginx", "n/server-snippet: '"+text+"'") }
	behaviors{
		"TLS redirects all paths": {withTLS(ingressWith("nginx", "")) + api + solver, "GET /api => status 308\nGET /.well-known/acme-challenge/x => api got"},
		"unless they turn it off": {withTLS(ingressWith("nginx", "")) + named("api", ingressWith("nginx", "n/ssl-redirect: 'false'", "Prefix /api api")), "GET /api => api got"},
		"not in the class kelp":   {withTLS(ingressWith("kelp", "")) + named("api", ingressWith("kelp", "", "Prefix /api api")), "GET /api => api got"},
		"nor across classes":      {withTLS(ingressWith("traefik", "", "Prefix /b web")) + api, "GET /api => api got"},
		"client certificates close the other paths": {certificates + api + solver, `
			GET https://a.test/api => status 503
			GET /.well-known/acme-challenge/x => api got
			event => copy its annotations`},
		"another namespace closes nothing": {named("web, namespace: other", certificates) + api, "GET https://a.test/api => api got\nevent => another namespace"},
		"a list of addresses applies":      {snippet("allow 10.0.0.0/8; deny all;") + api, "GET /api => status 403"},
		"unless they have their own":       {snippet("deny all;") + named("api", ingressWith("nginx", "n/whitelist-source-range: 192.0.2.1", "Prefix /api api")), "GET /api => api got"},
		"so do conditions and locations": {snippet("if ($http_a) { return 403; } location /api/admin { allow 10.0.0.1; deny all; }") + api, `
			GET /api => api got
			GET /api | A: 1 => status 403
			GET /api/admin => status 403`},
		"an unknown limit closes them": {snippet("auth_basic x;") + api, "GET /api => status 503\nevent => of another Ingress"},
	}.run(t)
}

func TestLimitsOfAccessAreNotLostSilently(t *testing.T) {
	service := func(annotation string) string {
		return "---\n{apiVersion: v1, kind: Service, metadata: {name: web, annotations: {" + traefikPrefix + annotation + "}}, spec: {ports: [{port: 80}]}}"
	}
	snippet := func(class, text string) string { return ingressWith(class, "n/server-snippet: '"+text+"'") }
	const onlyHTTPS, login = "GET / => status 404\nGET https://a.test/ => web got", "if ($cookie_user = \"\") { rewrite ^ /login redirect; }"
	behaviors{
		"an empty router.tls is true (allowEmpty of paerser)": {ingressWith("traefik", "t/router.tls: ''"), onlyHTTPS},
		"so are options of TLS":                               {ingressWith("traefik", "t/router.tls.options: default"), onlyHTTPS},
		"false overrides a resolver":                          {ingressWith("traefik", "t/router.tls: 'false', t/router.tls.certresolver: a"), "GET / => web got"},
		"another value is reported":                           {ingressWith("traefik", "t/router.tls: 'yes'"), "GET / => web got\nevent => HTTP stays on"},
		"a misspelled annotation (parseRouterConfig)":         {ingressWith("traefik", "t/router.middleware: default-auth@kubernetescrd"), "GET / => status 503\nevent => router.middleware may"},
		"Middlewares of a Service (loadService)":              {ingressWith("traefik", "") + service("service.Middlewares: default-auth@kubernetescrd"), "GET / => status 503\nevent => service.Middlewares of the Service web"},
		"a login without a URL":                               {ingressWith("nginx", "n/auth-signin: 'https://b.test'"), "GET / => status 503\nevent => auth-signin has no effect without auth-url"},
		"client certificates without a CA":                    {ingressWith("nginx", "n/auth-tls-verify-client: 'on'"), "GET / => status 503\nevent => without auth-tls-secret"},
		"a login at a loopback address":                       {ingressWith("nginx", "n/auth-url: 'http://127.0.0.1:4180'"), "GET / => status 503\nevent => loopback"},
		"a login without a namespace":                         {ingressWith("traefik", "t/router.middlewares: m") + middleware("m", "forwardAuth: {address: 'http://auth'}"), "GET / => status 503\nevent => auth.NAMESPACE.svc"},
		"rejectStatusCode keeps the list":                     {ingressWith("traefik", "t/router.middlewares: m") + middleware("m", "ipAllowList: {sourceRange: [10.0.0.1], rejectStatusCode: 404}"), "GET / => status 403\nevent => rejectStatusCode"},
		"a rule of ModSecurity":                               {ingressWith("nginx", `n/modsecurity-snippet: 'SecRuleEngine On SecRule REQUEST_URI "/admin" "id:1,deny"'`), "GET / => status 503\nevent => modsecurity-snippet may"},
		"but not its settings":                                {ingressWith("nginx", "n/modsecurity-snippet: 'SecRuleEngine On SecRuleRemoveById 1'"), "GET / => web got\nevent => modsecurity-snippet"},
		"a redirect under a condition": {snippet("nginx", `location /a { if ($http_key != 1) { rewrite ^/a/(.*) /login/$1 redirect; } }`), `
			GET /a/b => status 302 | < Location: http://a.test/login/b$
			GET /a/b | Key: 1 => web got
			GET /b => web got`},
		"under an unknown condition": {snippet("nginx", login), "GET / => status 503\nevent => cookie_user"},
		"also in the class kelp":     {snippet("kelp", login), "GET / => status 503\nevent => cookie_user"},
	}.run(t)
}

// The source is pkg/middlewares/customerrors of Traefik.
func TestErrorPages(t *testing.T) {
	const login = "forwardAuth: {address: 'http://auth.test'}"
	with := func(spec string) string {
		return ingressWith("traefik", "t/router.middlewares: 'pages, login'") + middleware("pages", "errors: {"+spec+"}") + middleware("login", login) +
			"\n---\n{apiVersion: v1, kind: Service, metadata: {name: pages}, spec: {ports: [{port: 8080}]}}"
	}
	const service = "service: {name: pages, port: 8080}, "
	behaviors{
		"a page keeps the status": {with(service + "status: ['403', 500-599], query: '/{status}.html'"), `
			POST /a | Answer: 502 | Range: bytes=1- => status 502 | pages got GET a.test/502.html$ | !> Range | !auth.test
			GET /a => status 401 | auth got GET auth.test/$ | !.html
			GET /a | Cookie: user=ann => status 200 | web got`},
		"it leads to a login, as in the guide of oauth2-proxy": {with(service + "status: [401-403], statusRewrites: {'401': 302, '500': 200}, query: '/in?rd={url}&was={originalStatus}'"), `
			GET /a?b => status 302 | < Location: /login$ | a.test/in?rd=http%3A%2F%2Fa.test%2Fa%3Fb&was=401$
			GET /a | Answer: 403 => status 403 | was=403
			GET /a | Answer: 500 => status 500 | !was=`},
		"errorRequestHeaders": {with(service + "status: [401], errorRequestHeaders: [a]"), "GET / | A: 1 | B: 2 => > A: 1$ | !> B:"},
		"another namespace":   {with("service: {name: pages, namespace: bank, port: 80}, status: [401]"), "GET / => status 401 | auth.test\nevent => not a Service in the namespace"},
		"an invalid range":    {with(service + "status: [5xx]"), "GET / | Cookie: user=ann => web got\nevent => 5xx"},
	}.run(t)
}
