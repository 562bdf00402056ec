package values

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/kelp-project/kelp/pkg/gateway/traefik"
)

// rule judges the options that the gateway does not apply. The first one that matches decides.
type rule struct {
	// pattern matches the first elements of KEY=VALUE in lower case. Its dots are literal, and @ is any
	// element.
	pattern string
	// advice is empty if nothing is lost.
	advice       string
	limitsAccess bool
}

const (
	standard     = `entrypoints.(web|websecure).`
	providers    = `providers.kubernetes(crd|ingress|gateway)`
	patchGateway = "add a patch with the key gateway.yaml to the ConfigMap packaged-components in kube-system"
	oneAddress   = "the gateway has the addresses of all nodes: add yours to network.loadBalancerAddresses, request it for the gateway (docs/grow.md#give-websites-a-floating-address) and remove the value, or " + traefik.RunReal
	allAddresses = "the gateway serves all clients on the ports 80 and 443 of all nodes: " + patchGateway + " and remove the value, or " + traefik.RunReal
)

var rules = []rule{
	{pattern: `accesslog(.enabled)?=true|logs.access.enabled=true`, advice: "set gateway.accessLog"},
	{pattern: `deployment.additionalcontainers|extraobjects`, advice: "deploy them as manifests", limitsAccess: true},
	{pattern: `(deployment.)?enabled=false`, advice: "add gateway to components.disable", limitsAccess: true},
	{pattern: `nodeselector.kubernetes.io/os`},
	{pattern: `nodeselector|affinity.nodeaffinity`, advice: "the gateway runs on all nodes: " + patchGateway},
	{pattern: `envfrom|secretenv`, advice: "kelp does not read these variables: move those named TRAEFIK_ to env"},

	// The pods of Traefik, and what they report.
	{pattern: `enabled|image|deployment|replicas|resources|affinity|tolerations|topologyspreadconstraints|priorityclassname|autoscaling|hostnetwork`},
	{pattern: `updatestrategy|rollingupdate|poddisruptionbudget|(readiness|liveness|startup)probe|(pod)?securitycontext|podsecuritypolicy`},
	{pattern: `persistence|volumes|additionalvolumemounts|serviceaccount(annotations)?|rbac.(enabled|aggregateto|namespaced=false)`},
	{pattern: `commonlabels|pod(annotations|labels)|(name|fullname|namespace|instancelabel|version)override|logs?|accesslog|metrics|tracing|ping|pilot`},
	{pattern: `global.(checknewversion|sendanonymoususage|systemdefaultregistry|cattle|azure)|oci_meta|core.defaultrulesyntax`},
	{pattern: `entrypoints.(traefik|metrics)|ingressroute.healthcheck`},
	{pattern: `(ingressroute.)?dashboard.enabled=true|api.insecure=true`, advice: "there is no dashboard: use kelp ingress list"},
	{pattern: `api|(ingressroute.)?dashboard`},

	// What the gateway does, too.
	{pattern: standard + `(port|containerport|targetport|protocol|appprotocol|http3|observability|allowacmebypass|expose(.default)?=true|asdefault=false)`},
	{pattern: standard + `(@.insecure=false|transport.(lifecycle|keepalive@)|http.encodedcharacters.@=true|http.sanitizepath=true|address=:\d+(/tcp)?)`},
	{pattern: `entrypoints.web.(exposed|host)port=80|entrypoints.websecure.((exposed|host)port=443|(http.)?tls(.enabled)?=true|(http.)?tls.options=default)`},
	{pattern: `service.(enabled=true|single|labels|(spec.)?(type=loadbalancer|externaltrafficpolicy|ipfamilypolicy))`},
	{pattern: providers + `((.enabled)?=true|.(allowexternalnameservices|allowemptyservices|publishedservice|ingressendpoint|statusaddress|nativelbbydefault|throttleduration))`},
	{pattern: `ingressclass.(enabled|isdefaultclass=true|name=traefik|fallbackapiversion)|serverstransport.insecureskipverify=true`},
	{pattern: `experimental.(http3|fastproxy|kubernetesgateway|abortonpluginfailure|otlplogs|@.enabled=false)|providers.file.watch`},
	{pattern: `(gateway|gatewayclass|ocsp|providers.(file|kubernetesgateway)).enabled=false`},

	// Defaults of the chart, for those who have copied all its values. One option turns on each feature.
	{pattern: `hub.token|(hub|providers.(knative|kubernetesingressnginx))(.enabled)?=true`, advice: traefik.RunReal, limitsAccess: true},
	{pattern: `hub|providers.(knative|kubernetesingressnginx)|(core|experimental|global).@=false|` + standard + `forwardedheaders.@=false`},
	{pattern: providers + `.(safenaming|disableingressclasslookup|strictprefixmatching|experimentalchannel)=false`},

	{pattern: `cert(ificates)?resolvers|` + standard + `(http.)?tls.(certresolver|domains(\[\d+\])?)|tlsstore.default.defaultgeneratedcert`, advice: traefik.UseACME},
	{pattern: standard + `(redirectto|(http.)?redirections.entrypoint).priority`, advice: "the redirect precedes all routes; for exceptions, use a Middleware with redirectScheme instead"},
	{pattern: standard + `transport.respondingtimeouts|serverstransport.(forwardingtimeouts|maxidleconnsperhost)`, advice: "the gateway does not limit the time of requests: remove the value"},
	{pattern: `gateway|gatewayclass`, advice: "create a Gateway of the class kelp"},
	{pattern: `ingressclass.name`, advice: "serve that class with kelp ingress serve"},
	{pattern: `ingressclass.isdefaultclass|` + providers + `.ingressclass`, advice: "the gateway also serves routes without a class: give the others a class, and remove the value", limitsAccess: true},
	{pattern: `experimental.(local)?plugins`, advice: "for plugins, " + traefik.RunReal, limitsAccess: true},
	{pattern: standard + `(forwardedheaders|proxyprotocol)`, advice: "list the CIDRs of your proxies in trustedIPs, because kelp never trusts all clients", limitsAccess: true},
	{pattern: standard + `(http.)?middlewares`, advice: "name them in each route instead, and remove the value, or " + traefik.RunReal, limitsAccess: true},
	{pattern: standard + `asdefault`, advice: "routes without entry points serve HTTP and HTTPS: set gateway.redirectToHTTPS instead", limitsAccess: true},
	{pattern: `service.((spec.)?loadbalancerip|annotations.[^=]*/(loadbalancerips|ips|lb-ipam-ips))`, advice: oneAddress, limitsAccess: true},
	{pattern: `service|` + standard + `(expose|exposedport|hostport|hostip|nodeport|address)|entrypoints.(web|websecure)=false`, advice: allAddresses, limitsAccess: true},
	{pattern: standard + `@`, advice: "remove the value, or " + traefik.RunReal, limitsAccess: true},
	{pattern: `entrypoints`, advice: "for more entry points, " + traefik.RunReal, limitsAccess: true},
	{pattern: `[^=]*`, advice: "remove the value, or " + traefik.RunReal, limitsAccess: true},
}

var patterns = sync.OnceValue(func() (list []*regexp.Regexp) {
	expand := strings.NewReplacer(".", `\.`, "@", `[^.=]+`)
	for _, r := range rules {
		list = append(list, regexp.MustCompile(`^(`+expand.Replace(r.pattern)+`)([.=]|$)`))
	}
	return list
})

// maxNames limits the options in one message.
const maxNames = 8

// describe returns one message for the options of each rule.
func describe(ignored []option) (limits, others []string) {
	names := make([][]string, len(rules))
	for _, o := range ignored {
		i := slices.IndexFunc(patterns(), func(p *regexp.Regexp) bool { return p.MatchString(o.key + "=" + strings.ToLower(o.value)) })
		names[i] = append(names[i], o.name)
	}
	for i, list := range names {
		if more := len(list) - maxNames; more > 0 {
			list = append(list[:maxNames], fmt.Sprintf("and %d more", more))
		}
		switch r, text := rules[i], "kelp ignores "+strings.Join(list, ", "); {
		case len(list) == 0 || r.advice == "":
		case r.limitsAccess:
			limits = append(limits, text+", which may limit access; "+r.advice)
		default:
			others = append(others, text+"; "+r.advice)
		}
	}
	return limits, others
}
