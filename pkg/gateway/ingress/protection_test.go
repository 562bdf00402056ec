package ingress

import (
	"strings"
	"testing"
)

// inEachClass returns the behaviors of Ingresses with these annotations in the built-in classes, and in a declared one.
func inEachClass(annotations map[string]string) behaviors {
	const declared = "---\n{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: own}, spec: {controller: kelp.io/gateway}}"
	all := behaviors{}
	for text, script := range annotations {
		for _, class := range []string{"kelp", "nginx", "traefik", "own"} {
			all[class+" "+text] = [2]string{ingressWith(class, text) + declared, script}
		}
	}
	return all
}

func TestAnnotationAboutAccessWithoutCheckClosesSite(t *testing.T) {
	const list = "n/whitelist-source-range: 192.0.2.0/24"
	cases := map[string]string{}
	for _, text := range []string{
		// A variable of a template was not set.
		"n/whitelist-source-range: ''", "n/allowlist-source-range: ' , '", "n/denylist-source-range: '', " + list,
		"n/auth-url: ''", "n/auth-secret: ''", "n/auth-type: ''", "n/auth-tls-secret: ''", "n/enable-global-auth: ''",
		"n/auth-tls-match-cn: '', n/auth-tls-secret: ca", "t/router.middlewares: ''", "t/router.tls.options: ''", "haproxy.org/allow-list: ''",
		// The check that it belongs to is missing.
		"n/auth-signin: 'https://b.test', " + list, "n/auth-realm: staff", "n/auth-tls-verify-client: 'on'", "n/auth-tls-match-cn: CN=a",
		"n/satisfy: any", "n/enable-global-auth: 'true'",
		// It is misspelled.
		"n/whitelist-source-ranges: 10.0.0.0/8", "n/whitlist_source_range: 10.0.0.0/8", "n/Auth-URL: 'http://auth.test'", "n/auht-url: 'http://auth.test'",
		"t/router.middleware: a", "t/router.midlewares: a", "nginx.ingres.kubernetes.io/auth-secret: users", "n/server-snippets: 'deny all;'",
		"n/configuration-snipet: 'deny all;'", "nginx.ingress.io/whitelist-source-range: 10.0.0.0/8",
		// It belongs to an older version, or to another controller.
		"ingress.kubernetes.io/auth-secret: users", "ingress.kubernetes.io/whitelist-source-range: 10.0.0.0/8, " + list, "t/auth-secret: users",
		"traefik.frontend.auth.basic: ann", "nginx.org/basic-auth-secret: users", "nginx.com/jwt-key: key", "nginx.org/policies: staff",
		"nginx.org/location-snippets: 'allow 10.0.0.1; deny all;'", "haproxy.org/deny-list: 0.0.0.0/0", "haproxy.org/client-ca: ca",
		"haproxy-ingress.github.io/config-backend: 'http-request deny if bad'", "konghq.com/plugins: login", "k8s.apisix.apache.org/auth-uri: a",
		"alb.ingress.kubernetes.io/inbound-cidrs: 10.0.0.0/8", "ingress.pomerium.io/allowed_domains: a", `zalando.org/skipper-filter: 'basicAuth("a")'`,
		"virtual-server.f5.com/allow-source-range: 10.0.0.0/8", "alb.ingress.kubernetes.io/scheme: internal", "alb.ingress.kubernetes.io/security-groups: a",
		"alb.ingress.kubernetes.io/conditions.web: 'field: source-ip'", "appgw.ingress.kubernetes.io/use-private-ip: 'true'",
		"ingress.pomerium.io/allowed_idp_claims: a", "zalando.org/skipper-filter: 'jwtValidation()'", "k8s.ngrok.com/modules: login",
		"haproxy-ingress.github.io/config-backend: 'http-request redirect location /login unless known'",
		`nginx.org/location-snippets: "# staff\nadd_header A 'b; #c'; deny all; # only"`,
		`n/modsecurity-snippet: 'SecRuleEngine On SecRule REQUEST_URI "/admin" "id:1,deny"'`,
	} {
		name, _, _ := strings.Cut(text[strings.Index(text, "/")+1:], ":")
		cases[text] = "GET https://a.test/ => status 503\nevent => status 503 | " + name + " "
	}
	inEachClass(cases).run(t)
}

func TestAnnotationsThatAskForNoMissingProtectionCloseNothing(t *testing.T) {
	const served, checked = "GET / => web got\nevent => !503", "GET / => status 401\nevent => !503"
	const login, password = "n/auth-url: 'http://auth.test', ", "n/auth-type: basic, n/auth-secret: users, "
	cases := map[string]string{
		login + "n/auth-cache-key: $http_cookie, n/auth-keepalive: '3', n/satisfy: any, n/auth-response-headers: ''": checked,
		password + "ingress.kubernetes.io/auth-realm: staff, ingress.kubernetes.io/auth-secret: users":               checked,
		"n/auth-tls-secret: ca, n/auth-tls-verify-client: 'off', n/auth-tls-verify-depth: '2'":                       served,
		"n/allowlist-source-range: 10.0.0.0/8, n/whitelist-source-range: ''":                                         "GET / => status 403\nevent => !503",
	}
	for _, text := range []string{
		"n/enable-global-auth: 'false'", "n/auth-tls-verify-client: 'off'", "n/satisfy: all", "t/router.tls.options: default, t/router.tls: 'false'",
		"alb.ingress.kubernetes.io/auth-type: none", "ingress.kubernetes.io/whitelist-source-range: '0.0.0.0/0, ::/0'",
		"ingress.pomerium.io/allow_public_unauthenticated_access: 'true'",
		"n/limit-whitelist: 10.0.0.0/8", "n/cors-allow-origin: '*'", "n/enable-access-log: 'false'", "n/configuration-snippet: ''",
		"nginx.org/location-snippets: 'add_header Access-Control-Allow-Origin *; proxy_set_header Authorization a;'",
		"nginx.org/location-snippets: 'add_header X-Frame-Options DENY;'", "haproxy.org/backend-config-snippet: 'http-response set-header X-Frame-Options DENY'",
		`nginx.org/server-snippets: "# allow large uploads\nclient_max_body_size 0; # deny none"`, "alb.ingress.kubernetes.io/scheme: internet-facing",
		"ingress.kubernetes.io/referrer-policy: same-origin", "alb.ingress.kubernetes.io/ssl-policy: a",
		"example.com/auth-secret: users", "gethomepage.dev/widget.auth: a", "auth: a",
	} {
		cases[text] = served
	}
	inEachClass(cases).run(t)
}

func TestOnlySolversStayOpenAmongObjectsWithoutTheirProtection(t *testing.T) {
	const challenge = "/.well-known/acme-challenge/x"
	annotated := strings.Replace(ingressRoute("", "Host('a.test') -> web"), "metadata: {", "metadata: {annotations: {"+traefikPrefix+"router.middlewares: a}, ", 1)
	chart := chartConfig("kube-system", "service: {loadBalancerSourceRanges: [10.0.0.0/8]}")
	behaviors{
		"a solver":                  {ingressWith("nginx", "n/auth-url: '', haproxy.org/allow-list: 10.0.0.1", "Exact "+challenge+" web") + chart, "GET " + challenge + " => web got"},
		"a solver with other paths": {ingressWith("kelp", "n/auth-url: ''", "Exact "+challenge+" web", "Prefix / web"), "GET / => status 503\nevent => auth-url"},
		"an IngressRoute":           {annotated, "GET / => status 503\nevent => router.middlewares"},
		"an invalid path":           {ingressWith("nginx", "n/auth-url: '', n/use-regex: 'true'", "Specific /a/(?=b) web") + named("api", ingressWith("nginx", "", "Prefix / api")), "GET /a/b => status 503\nevent => auth-url"},
	}.run(t)
}

func TestServiceThatAsksForProtectionClosesSite(t *testing.T) {
	service := func(annotations string) string {
		return "---\n{apiVersion: v1, kind: Service, metadata: {name: web, annotations: {" + annotations + "}}, spec: {ports: [{port: 80}]}}"
	}
	const list = "whitelist-source-range: 10.0.0.0/8"
	behaviors{
		"Traefik":      {ingressWith("nginx", "") + service(traefikPrefix+"service.Middlewares: a"), "GET / => status 503\nevent => service.Middlewares of the Service web"},
		"Kong":         {ingressWith("kelp", "") + service("konghq.com/plugins: login"), "GET / => status 503\nevent => plugins of the Service web"},
		"misplaced":    {ingressWith("nginx", "") + service(nginxPrefix+list), "GET / => status 503\nevent => whitelist-source-range of the Service web"},
		"repeated":     {ingressWith("nginx", "n/"+list) + service(nginxPrefix+list), "GET / => status 403\nevent => !503"},
		"other things": {ingressWith("kelp", "") + service("konghq.com/protocol: http, service.beta.kubernetes.io/load-balancer-source-ranges: 10.0.0.0/8"), "event => !503"},
	}.run(t)
}

func TestEventOfSiteNamesTheValueThatClosesItsPort(t *testing.T) {
	site, ofWeb := ingressWith("kelp", ""), "ports: {web: {middlewares: [a]}}"
	behaviors{
		"its port":              {site + chartConfig("kube-system", ofWeb), "event => HTTP get the status 503 | ports.web.middlewares | !HTTPS"},
		"another port":          {ingressWith("kelp", "t/router.entrypoints: websecure") + chartConfig("kube-system", ofWeb), "event => !503"},
		"a port that redirects": {site + chartConfig("kube-system", "ports: {web: {middlewares: [a], redirectTo: websecure}}"), "event => !503"},
		"values of a tenant":    {site + chartConfig("default", ofWeb), "event => !503"},
	}.run(t)
}
