package gatewayapi

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/gateway/traefik"
	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
)

// state returns the objects for Compile. Without Gateways it has only the GatewayClasses.
func (c *cluster) state(ctx context.Context) (State, error) {
	state := State{Classes: listOf[*gatewayv1.GatewayClass](c, "gatewayclasses"), Gateways: listOf[*gatewayv1.Gateway](c, "gateways"), Version: c.served.version}
	if c.others == nil {
		needed, err := c.hasDocuments(ctx)
		if err != nil || !needed && len(state.Gateways) == 0 {
			return state, err
		}
		if err := c.watchOthers(ctx); err != nil {
			return state, err
		}
	}
	var err error
	if state.GatewayServices, err = c.others.services.Services(routing.Namespace).List(labels.Everything()); err != nil {
		return state, fmt.Errorf("list services of the gateway: %w", err)
	}
	state.ListenerSets = listOf[*gatewayv1.ListenerSet](c, "listenersets")
	state.HTTPRoutes, state.GRPCRoutes = listOf[*gatewayv1.HTTPRoute](c, "httproutes"), listOf[*gatewayv1.GRPCRoute](c, "grpcroutes")
	state.TLSRoutes = listOf[*gatewayv1.TLSRoute](c, tlsRoutes)
	state.Grants, state.Policies = listOf[*gatewayv1.ReferenceGrant](c, "referencegrants"), listOf[*gatewayv1.BackendTLSPolicy](c, "backendtlspolicies")
	state.Addresses = c.addresses()
	c.others.references.begin(ctx)
	state.Namespace, state.Service = c.namespace, c.service
	state.Secret, state.ConfigMap = c.others.references.secret, c.others.references.configMap
	state.Traefik = traefik.Objects{
		Middlewares: c.others.middlewares.WithID, Secret: c.others.references.wholeSecret,
	}
	return state, nil
}

// hasDocuments reports whether there are documents for Gateways that were deleted while kelp did not
// run.
func (c *cluster) hasDocuments(ctx context.Context) (bool, error) {
	list, err := c.kube.CoreV1().Secrets(routing.Namespace).List(ctx, metav1.ListOptions{LabelSelector: routing.SourceLabel + "=" + source, Limit: 1})
	if err != nil {
		return false, fmt.Errorf("list documents: %w", err)
	}
	return len(list.Items) > 0, nil
}

// listOf returns the cached objects of a resource. It is empty if the API server does not serve it.
func listOf[T any](c *cluster, resource string) []T {
	store := c.kinds[resource]
	if store == nil {
		return nil
	}
	return kubewatch.Typed[T](store.List())
}

func (c *cluster) namespace(name string) *corev1.Namespace {
	c.others.references.note("Namespace", "", name)
	n, err := c.others.namespaces.Get(name)
	if err != nil {
		return nil
	}
	return n
}

func (c *cluster) service(namespace, name string) *corev1.Service {
	c.others.references.note("Service", namespace, name)
	s, err := c.others.services.Services(namespace).Get(name)
	if err != nil {
		return nil
	}
	return s
}
