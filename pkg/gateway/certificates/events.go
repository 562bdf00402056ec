package certificates

import (
	"context"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/gateway/traefik"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
)

// reasonFailed is the reason of events about failed orders.
const reasonFailed = "CertificateFailed"

// resources are the kinds of objects that define host names.
var resources = map[string]schema.GroupVersionResource{
	"Ingress":      {Group: "networking.k8s.io", Version: "v1", Resource: "ingresses"},
	"IngressRoute": traefik.Resource(traefik.Group, traefik.IngressRouteKind),
	"Gateway":      {Group: "gateway.networking.k8s.io", Version: "v1", Resource: "gateways"},
	"HTTPRoute":    {Group: "gateway.networking.k8s.io", Version: "v1", Resource: "httproutes"},
	"GRPCRoute":    {Group: "gateway.networking.k8s.io", Version: "v1", Resource: "grpcroutes"},
	"TLSRoute":     {Group: "gateway.networking.k8s.io", Version: "v1", Resource: "tlsroutes"},
}

// record creates an event for the object that defines a host name.
func (c *Controller) record(ctx context.Context, o object, reason, message string) {
	resource, known := resources[o.kind]
	if !known {
		return
	}
	// kubectl describe finds only events with the UID.
	found, err := c.objects.Resource(resource).Namespace(o.namespace).Get(ctx, o.name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) && resource.Group == traefik.Group {
		resource.Group = traefik.OldGroup
		found, err = c.objects.Resource(resource).Namespace(o.namespace).Get(ctx, o.name, metav1.GetOptions{})
	}
	if err != nil {
		log.G(ctx).WithError(err).Debug("failed to create event")
		return
	}
	kubeclient.Record(ctx, c.client, kubeclient.Event{
		Object: corev1.ObjectReference{APIVersion: resource.GroupVersion().String(), Kind: o.kind, Namespace: o.namespace, Name: o.name, UID: found.UID},
		Reason: reason, Message: message, Warning: reason == reasonFailed, Component: names.GatewayCertificates,
	})
}
