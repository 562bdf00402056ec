package objects

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/gateway/traefik"
)

// NoGateway is the cause of an outage of all sites.
const NoGateway = "no pod of the gateway is ready"

// sliceController labels the EndpointSlices that Kubernetes creates for the selector of a Service.
const sliceController = "endpointslice-controller.k8s.io"

// readRoutes sets Routes, Sites, Websites and TLSSecrets from the documents of the gateway, and also
// OtherSites and CustomSlices.
func (c Client) readRoutes(ctx context.Context, all *Cluster) error {
	documents, err := c.Kube.CoreV1().Secrets(routing.Namespace).List(ctx, metav1.ListOptions{LabelSelector: routing.Label})
	if err != nil {
		return err
	}
	endpoints, err := c.Kube.DiscoveryV1().EndpointSlices("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	for _, s := range endpoints.Items {
		if s.Labels[discoveryv1.LabelManagedBy] != sliceController {
			all.CustomSlices = append(all.CustomSlices, s)
		}
	}
	all.SiteSettings = gatewaySettingsOf(documents.Items)
	all.Sites = sitesByOnlyNode(documents.Items, endpoints.Items)
	all.Routes = append(problemsOfGateway(endpoints.Items), problemsOfDocuments(documents.Items)...)
	certificates := certificatesOf(documents.Items, time.Now())
	all.Websites, all.TLSSecrets = websitesOf(documents.Items, endpoints.Items, certificates), certificates.secrets()
	gateways, err := c.custom(ctx, schema.GroupVersion(gatewayv1.GroupVersion).WithResource("gateways"))
	if err != nil {
		return err
	}
	ingressRoutes, err := c.custom(ctx, traefik.Resource(traefik.Group, traefik.IngressRouteKind))
	if err != nil {
		return err
	}
	all.OtherSites = slices.Concat(gateways, ingressRoutes)
	unserved, err := c.unservedGateways(ctx, gateways)
	if err != nil {
		return err
	}
	all.Routes = append(all.Routes, unserved...)
	for resource, kind := range map[string]string{"httproutes": "HTTPRoute", "grpcroutes": "GRPCRoute", "tlsroutes": routing.TLSRouteKind} {
		list, err := c.custom(ctx, schema.GroupVersion(gatewayv1.GroupVersion).WithResource(resource))
		if err != nil {
			return err
		}
		all.OtherSites = append(all.OtherSites, list...)
		for _, o := range list {
			p := problemOfRoute(&o, gateways, unserved)
			if len(p.Problems) > 0 {
				p.Kind = kind
				all.Routes = append(all.Routes, p)
			}
		}
	}
	return nil
}

// problemsOfGateway returns a problem if the gateway has pods, and none is ready.
func problemsOfGateway(endpoints []discoveryv1.EndpointSlice) []RouteProblem {
	pods, ready := 0, 0
	for _, s := range endpoints {
		if s.Namespace == routing.Namespace && s.Labels[discoveryv1.LabelServiceName] == names.Gateway {
			pods, ready = pods+len(s.Endpoints), ready+ReadyEndpoints(s)
		}
	}
	if pods == 0 || ready > 0 {
		return nil
	}
	return []RouteProblem{{Kind: "Service", Namespace: routing.Namespace, Name: names.Gateway, Failing: true, Problems: []string{NoGateway}}}
}

// IsGateway reports whether the problem is about the gateway itself, and not about one of its sites.
func (p RouteProblem) IsGateway() bool { return p.Kind == "Service" }

// problemsOfDocuments returns the reports in documents about routes that reject requests.
func problemsOfDocuments(documents []corev1.Secret) (found []RouteProblem) {
	for _, s := range documents {
		var report routing.Report
		if json.Unmarshal(s.Data[routing.ReportKey], &report) == nil && report.Failing {
			found = append(found, RouteProblem(report))
		}
	}
	return found
}

// failedConditions returns why the gateway rejects a route of the Gateway API, or some of its requests.
func failedConditions(status gatewayv1.RouteStatus) (problems []string) {
	for _, parent := range status.Parents {
		for _, c := range parent.Conditions {
			negative := c.Type == string(gatewayv1.RouteConditionPartiallyInvalid)
			if parent.ControllerName == routing.ControllerName && (c.Status == metav1.ConditionTrue) == negative && !slices.Contains(problems, c.Message) {
				problems = append(problems, c.Message)
			}
		}
	}
	return problems
}
