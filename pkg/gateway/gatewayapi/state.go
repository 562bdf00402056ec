package gatewayapi

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/documents"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/gateway/traefik"
)

// source is the label of the Secrets and Services that this package writes.
const source = names.GatewayAPI

// ControllerName is the controller in GatewayClasses that this package implements.
const ControllerName gatewayv1.GatewayController = routing.ControllerName

// State contains the objects that Compile reads. The functions return nil for a missing object.
type State struct {
	Classes      []*gatewayv1.GatewayClass
	Gateways     []*gatewayv1.Gateway
	ListenerSets []*gatewayv1.ListenerSet
	HTTPRoutes   []*gatewayv1.HTTPRoute
	GRPCRoutes   []*gatewayv1.GRPCRoute
	TLSRoutes    []*gatewayv1.TLSRoute
	Grants       []*gatewayv1.ReferenceGrant
	Policies     []*gatewayv1.BackendTLSPolicy

	Namespace func(name string) *corev1.Namespace
	Service   func(namespace, name string) *corev1.Service
	// Secret returns a Secret. Its data is empty if it does not contain a valid certificate with its
	// key.
	Secret func(namespace, name string) *corev1.Secret
	// ConfigMap returns a ConfigMap. It has the key ca.crt only if that contains certificates.
	ConfigMap func(namespace, name string) *corev1.ConfigMap
	// Traefik finds the Middlewares that filters name.
	Traefik traefik.Objects

	// GatewayServices are the Services in the namespace of the gateway pods.
	GatewayServices []*corev1.Service
	// Addresses are those that Gateways can have for themselves.
	Addresses []config.AddressRange
	// Version is the version of the installed CustomResourceDefinitions, such as v1.6.3.
	Version string
}

// Result follows from a State.
type Result struct {
	// Documents tell the gateway pods what to serve.
	Documents documents.Set
	// Services lead to the gateway pods, besides the Service of the pods themselves.
	Services []*corev1.Service
	// Changed contains copies of the objects whose status must be updated, with the new status.
	Changed []metav1.Object
}

// byAge sorts objects in the order of their priority: the oldest one first.
func byAge[T metav1.Object](objects []T) []T {
	return slices.SortedFunc(slices.Values(objects), func(a, b T) int {
		created := a.GetCreationTimestamp()
		return cmp.Or(created.Compare(b.GetCreationTimestamp().Time), cmp.Compare(a.GetNamespace(), b.GetNamespace()), cmp.Compare(a.GetName(), b.GetName()))
	})
}

// key returns NAMESPACE/NAME.
func key[N, M ~string](namespace N, name M) string { return string(namespace) + "/" + string(name) }

func keyOf(o metav1.Object) string { return key(o.GetNamespace(), o.GetName()) }
