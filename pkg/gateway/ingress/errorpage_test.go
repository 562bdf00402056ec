package ingress

import "testing"

// An external name can be that of a Service in another namespace. The answer of DNS can also be older
// than the Service, so pages come from its endpoints.
func TestErrorPagesComeOnlyFromPodsOfTheService(t *testing.T) {
	with := func(name, spec string) string {
		return ingressWith("traefik", "t/router.middlewares: pages") + middleware("pages", "errors: {status: [200], service: {name: "+name+", port: 80}}") +
			"---\n{apiVersion: v1, kind: Service, metadata: {name: " + name + "}, spec: {ports: [{port: 80}], " + spec + "}}"
	}
	behaviors{
		"a Service with pods":    {with("api", ""), "GET /a => api got GET a.test/$"},
		"a Service without pods": {with("empty", ""), "GET /a => web got"},
		"an external name":       {with("pages", "type: ExternalName, externalName: web.bank.svc.cluster.local"), "GET /a => web got\nevent => ExternalName"},
	}.run(t)
}
