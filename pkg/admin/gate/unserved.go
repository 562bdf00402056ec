package gate

import (
	"context"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strconv"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/metadata"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/admin/checks/sites"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/gateway/traefik"
	"github.com/kelp-project/kelp/pkg/upgrade/cluster"
)

var gatewayAPI = schema.GroupVersion(gatewayv1.GroupVersion)

// siteKinds are the objects from which the gateway gets its sites.
var siteKinds = []struct {
	kind     string
	resource schema.GroupVersionResource
}{
	{"Ingress", networkingv1.SchemeGroupVersion.WithResource("ingresses")},
	{"HTTPRoute", gatewayAPI.WithResource("httproutes")},
	{"GRPCRoute", gatewayAPI.WithResource("grpcroutes")},
	{routing.TLSRouteKind, gatewayAPI.WithResource("tlsroutes")},
	{traefik.IngressRouteKind, traefik.Resource(traefik.Group, traefik.IngressRouteKind)},
	{traefik.IngressRouteKind, traefik.Resource(traefik.OldGroup, traefik.IngressRouteKind)},
}

// listRoutes returns the revision of each Ingress and route, by its ID.
func listRoutes(ctx context.Context, client metadata.Interface) (map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, observe.APITimeout)
	defer cancel()
	revisions := map[string]string{}
	for _, k := range siteKinds {
		found, err := client.Resource(k.resource).List(ctx, metav1.ListOptions{})
		if apierrors.IsNotFound(err) { // the cluster lacks the definition
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("cannot list %s: %w", k.resource.Resource, err)
		}
		for _, o := range found.Items {
			if o.DeletionTimestamp == nil {
				revisions[sites.ID(routing.Report{Kind: k.kind, Namespace: o.Namespace, Name: o.Name})] = revisionOf(&o.ObjectMeta)
			}
		}
	}
	return revisions, nil
}

// revisionOf returns a text that changes when the owner changes an object. The generation omits the annotations
// of nginx and Traefik, with which an Ingress asks for a login.
func revisionOf(o *metav1.ObjectMeta) string {
	sum := fnv.New64a()
	fmt.Fprintln(sum, o.UID, o.Generation)
	for _, key := range slices.Sorted(maps.Keys(o.Annotations)) {
		if strings.Contains(key, "ingress.kubernetes.io/") {
			fmt.Fprintln(sum, key, o.Annotations[key])
		}
	}
	return strconv.FormatUint(sum.Sum64(), 36)
}

// unserved returns the sites that exist and have no verdict. A site that a new version overlooks was not deleted.
func unserved(routes map[string]string, verdicts []issue.Verdict) (list []cluster.Seen) {
	judged := map[string]bool{}
	for _, v := range verdicts {
		judged[v.ID()] = true
	}
	for _, id := range slices.Sorted(maps.Keys(routes)) {
		if !judged[id] {
			list = append(list, cluster.Seen{Application: apis.Application{ID: id}, Fault: "kelp's gateway does not serve it"})
		}
	}
	return list
}
