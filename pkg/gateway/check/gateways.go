package check

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/addons/servicelb"
	"github.com/kelp-project/kelp/pkg/gateway/check/gitops"
)

const foreignPolicy = "it is for another controller, so kelp serves its targets without it: name a Middleware in their routes for logins and limits (docs/reference/gateway.md#middleware), or keep that controller"

// checkGateway reports a Gateway that needs another class, or an address.
func (c *cluster) checkGateway(o gitops.Object) {
	var problems []string
	spec := o.Object["spec"]
	foreign := !c.servesClass(gitops.Text(spec, "gatewayClassName"))
	if foreign {
		problems = append(problems, "it is not served, unless the controller of its class runs: set gatewayClassName: kelp, and use the ports that clients connect to")
	}
	hasOthers := slices.ContainsFunc(c.objects, func(other gitops.Object) bool { return other.GetKind() == o.GetKind() && other.GetUID() != o.GetUID() })
	if address := addressOf(spec); address != "" {
		problems = append(problems, "add its address "+address+" to network.loadBalancerAddresses, unless a node has it")
	} else if foreign && hasOthers {
		problems = append(problems, "it then shares its addresses with the other Gateways, whose clients reach its routes: to separate them, first set network.loadBalancerAddresses")
	}
	if len(problems) > 0 {
		c.report(o, foreign, problems...)
	}
}

// addressOf returns the address that a Gateway requests, or "".
func addressOf(spec any) string {
	var addresses []string
	for _, a := range gitops.List(spec, "addresses") {
		addresses = append(addresses, gitops.Text(a, "value"))
	}
	annotations := as[map[string]string](gitops.Field(spec, "infrastructure", "annotations"))
	return cmp.Or(append(addresses, servicelb.AnnotatedAddresses(annotations)...)...)
}

// targetsGateway reports whether an object is a policy for Gateways or their routes.
func targetsGateway(spec any) bool {
	targets := slices.Concat([]any{gitops.Field(spec, "targetRef")}, gitops.List(spec, "targetRefs"), gitops.List(spec, "targetSelectors"))
	return slices.ContainsFunc(targets, func(target any) bool {
		kind := gitops.Text(target, "kind")
		return kind == "Gateway" || strings.HasSuffix(kind, "Route")
	})
}
