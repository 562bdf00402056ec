package ingress

import (
	"strings"
	"testing"
)

func withoutClass(ingress string) string {
	return strings.Replace(ingress, "ingressClassName: kelp, ", "", 1)
}

// In k3s, Traefik serves Ingresses without a class. All its routers compete by their priority.
func TestRoutesOfTraefikCompeteWithIngressesWithoutClass(t *testing.T) {
	site := withoutClass(ingressWith("kelp", "", "Prefix / web", "Prefix /admin/users web"))
	office := middleware("office", "ipAllowList: {sourceRange: [10.0.0.1]}")
	closing := func(match string) string {
		return ingressRoute("", match+" -> web, priority: 1000, middlewares: [{name: office}]") + office
	}
	const closed = "GET /admin => status 403\nGET /admin/users => status 403\nGET / => web got"
	protected := withoutClass(ingressWith("kelp", "t/router.middlewares: office", "Prefix /admin web")) + office
	behaviors{
		"a route for all hosts closes a path": {site + closing("PathPrefix('/admin')"), closed},
		"so does one for a wildcard":          {site + closing("Host('*.test') && PathPrefix('/admin')"), closed},
		"or an expression":                    {site + closing("HostRegexp('test$') && PathRegexp('admin')"), closed},
		"or the same host":                    {site + closing("Host('a.test') && PathPrefix('/admin')"), closed},
		"also for an Ingress of any host":     {strings.Replace(site, "host: a.test, ", "", 1) + closing("PathPrefix('/admin')"), closed},
		"and in the class kelp":               {ingressWith("kelp", "") + closing("PathPrefix('/admin')"), closed},
		"and for a default backend":           {withDefault(ingressWith("kelp", "", "Prefix /a web")) + closing("PathPrefix('/admin')"), "GET /admin => status 403\nGET /b => api got"},
		"a missing Middleware closes it, too": {site + ingressRoute("", "PathPrefix('/admin') -> web, priority: 1000, middlewares: [{name: m}]"), "GET /admin => status 503\nevent => default/m"},
		"a redirect applies": {site + ingressRoute("entryPoints: [web]", "PathPrefix('/') -> api, priority: 1000, middlewares: [{name: m}]") + middleware("m", "redirectScheme: {scheme: https, permanent: true}"),
			"GET / => status 301\nGET https://a.test/ => web got"},
		"a short rule gets the remaining paths": {ingressWith("kelp", "", "Prefix /a web") + ingressRoute("", "PathPrefix('/') -> api"), "GET /a => web got\nGET /b => api got"},
		"router.priority of the Ingress counts": {ingressWith("kelp", "t/router.priority: '2000'") + closing("PathPrefix('/admin')"), "GET /admin => web got\nevent => router.priority"},
		"paths of the class keep their order":   {ingressWith("kelp", "", "Prefix /a web", "Exact /a api") + closing("PathPrefix('/admin')"), "GET /a => api got\nGET /a/b => web got"},
		"and other hosts their paths": {ingressWith("kelp", "", "Prefix /a web") + strings.Replace(named("any", ingressWith("kelp", "", "Prefix /b api")), "host: a.test, ", "", 1) + closing("PathPrefix('/admin')"),
			"GET /b => status 404"},
		"a route without a check opens nothing": {protected + ingressRoute("", "PathPrefix('/') -> web, priority: 1000"), "GET /admin => status 403\nGET / => web got"},
		"nor do two that exchange their places": {protected + ingressRoute("", "Host('a.test') && PathPrefix('/api/v1') -> api, priority: 1", "Host('a.test') -> web, priority: 10"), "GET /admin => status 403"},
		"an Ingress of nginx does not open the others": {ingressWith("traefik", "") + named("other", ingressWith("nginx", "", "Prefix /other api")) + closing("PathPrefix('/admin')"),
			"GET /admin => status 403\nevent => like nginx"},
		"its own paths get an event": {ingressWith("nginx", "") + closing("PathPrefix('/admin')"), "GET /admin => web got\nevent => route 1 | like nginx"},
		"but only for a check":       {ingressWith("nginx", "", "Prefix /a web") + ingressRoute("", "PathPrefix('/') -> api, priority: 1000"), "GET /a => web got\nGET /b => status 404"},
	}.run(t)
}

func TestIngressesWithoutClassKeepTheLimitsOfTraefik(t *testing.T) {
	const service = "---\n{apiVersion: v1, kind: Service, metadata: {name: web, annotations: {" + traefikPrefix + "service.Middlewares: auth}}, spec: {ports: [{port: 80}]}}"
	office := middleware("office", "ipAllowList: {sourceRange: [10.0.0.1]}")
	behaviors{
		"in any case of letters": {withoutClass(ingressWith("kelp", "t/router.Middlewares: office")) + office, "GET / => status 403"},
		"also those of Services": {withoutClass(ingressWith("kelp", "")) + service, "GET / => status 503\nevent => service.Middlewares of the Service web"},
	}.run(t)
}
