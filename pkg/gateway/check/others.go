package check

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/gateway/check/gitops"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/gateway/traefik"
)

var (
	servedByGateway = regexp.MustCompile(`^traefik\.(io|containo\.us)/v1alpha1 (IngressRoute|Middleware|TLSStore)$|^networking\.k8s\.io/v1 Ingress$`)
	// oldService matches the DNS name of Traefik's Service, such as in the configuration of a tunnel.
	oldService     = regexp.MustCompile(`[^\w.-]traefik\.(kube-system|[a-z0-9-]+\.svc|traefik[":/\\])`)
	nginxConfigMap = regexp.MustCompile(`ingress-nginx-controller$|^nginx-configuration$`)
)

const (
	networking = "networking.k8s.io/v1"
	ofTraefik3 = traefik.Group + "/" + traefik.Version
)

var (
	networkingKinds = []string{"Ingress", "IngressClass", "NetworkPolicy", "IPAddress", "ServiceCIDR"}
	// versions has the current API version of kinds that no other common software defines.
	versions = map[string]string{"Ingress": networking, "IngressRoute": ofTraefik3, "Middleware": ofTraefik3, "TLSStore": ofTraefik3, "ServersTransport": ofTraefik3, "HelmChartConfig": "helm.cattle.io/v1"}
)

const useGateway = "it uses the Service of Traefik: use " + names.Gateway + "." + routing.Namespace + ".svc instead"

// checkOther reports an object that needs Traefik, or that only a cluster can judge.
func (c *cluster) checkOther(o gitops.Object) {
	version, kind, spec := o.GetAPIVersion(), o.GetKind(), o.Object["spec"]
	rejected := fmt.Sprintf("the cluster rejects it, because it has no kind %s in %s: ", kind, version)
	switch gatewayAPI := strings.HasPrefix(version, "gateway.networking.k8s.io/"); {
	case servedByGateway.MatchString(version + " " + kind):
	case versions[kind] != "" && version != versions[kind]:
		c.report(o, true, rejected+"convert it to "+versions[kind])
	case version == networking && !slices.Contains(networkingKinds, kind):
		c.report(o, true, rejected+"use one of "+strings.Join(networkingKinds, ", "))
	case kind == traefik.ServersTransportKind:
		c.report(o, false, "it has no effect: the gateway accepts all certificates of backends, and waits for them without a limit")
	case kind == "IngressRouteTCP" || kind == "IngressRouteUDP":
		c.report(o, true, append([]string{rejected + traefik.Instead(kind)}, exposeCommands(o)...)...)
	case strings.HasPrefix(version, "traefik."):
		c.report(o, true, rejected+traefik.Instead(kind))
	case gatewayAPI && kind == "Gateway":
		c.checkGateway(o)
	case !gatewayAPI && targetsGateway(spec):
		c.report(o, true, foreignPolicy)
	case gatewayAPI && strings.HasSuffix(kind, "Route"):
		c.skip(o, "needs a cluster: apply it with a Gateway of the class kelp, and run kelp ingress list")
	case kind == "Service" && oldController.MatchString(textOf(gitops.Field(spec, "selector"))):
		c.report(o, true, fmt.Sprintf("it selects the pods of your old ingress controller: create it in %s with the selector {%s: %s} and the target ports 80 and 443", routing.Namespace, nameLabel, names.Gateway))
	case strings.HasSuffix(kind, "NetworkPolicy") && version != networking:
		c.skip(o, "is for another network plugin: make sure that it admits the namespace "+routing.Namespace)
	case kind == "ConfigMap" && nginxConfigMap.MatchString(o.GetName()):
		c.skip(o, nginxSettings)
	case oldService.MatchString(textOf([]any{spec, o.Object["data"]})):
		c.report(o, true, useGateway)
	}
}

func (c *cluster) servesClass(name string) bool {
	return name == "kelp" || slices.ContainsFunc(c.objects, func(o gitops.Object) bool {
		return o.GetName() == name && gitops.Text(o.Object, "spec", "controllerName") == routing.ControllerName
	})
}

// exposeCommands returns the commands for the Services that replace a route for TCP or UDP, if it only
// forwards a port.
func exposeCommands(o gitops.Object) (commands []string) {
	for _, route := range gitops.List(o.Object, "spec", "routes") {
		forAll := slices.Contains([]string{"", "HostSNI(`*`)"}, gitops.Text(route, "match"))
		if !forAll || gitops.Field(route, "middlewares") != nil || gitops.Field(o.Object, "spec", "tls") != nil {
			continue
		}
		for _, s := range gitops.List(route, "services") {
			commands = append(commands, fmt.Sprintf("to open a port to all clients: kelp kubectl -n %s expose service %[2]s --name=%[2]s-public --type=LoadBalancer --protocol=%s --port=PUBLIC_PORT --target-port=POD_PORT",
				o.GetNamespace(), gitops.Text(s, "name"), strings.TrimPrefix(o.GetKind(), traefik.IngressRouteKind)))
		}
	}
	return commands
}
