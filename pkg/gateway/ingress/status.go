package ingress

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	applyv1 "k8s.io/client-go/applyconfigurations/networking/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// fieldManager owns the status of Ingresses that kelp serves.
const fieldManager = "kelp-ingress"

// writeStatus writes the addresses of the gateway to the status of an Ingress. If kelp no longer
// serves the Ingress, it removes those that it has written.
func (r *reconciler) writeStatus(ctx context.Context, in *networkingv1.Ingress, served bool) error {
	var addresses []networkingv1.IngressLoadBalancerIngress
	if served {
		gateway, err := r.services.Services(routing.Namespace).Get(names.Gateway)
		if err != nil && !apierrors.IsNotFound(err) {
			return fmt.Errorf("get service %s/%s: %w", routing.Namespace, names.Gateway, err)
		}
		addresses = addressesOf(gateway)
	}
	if !served && len(in.ManagedFields) == 0 || equality.Semantic.DeepEqual(in.Status.LoadBalancer.Ingress, addresses) {
		return nil
	}
	return applyStatus(ctx, r.client, in, addresses)
}

// addressesOf returns the addresses of a Service, which may be nil.
func addressesOf(s *corev1.Service) []networkingv1.IngressLoadBalancerIngress {
	if s == nil {
		return nil
	}
	var list []networkingv1.IngressLoadBalancerIngress
	for _, i := range s.Status.LoadBalancer.Ingress {
		list = append(list, networkingv1.IngressLoadBalancerIngress{IP: i.IP, Hostname: i.Hostname})
	}
	return list
}

// applyStatus replaces the addresses that kelp has written. Without addresses, it removes them.
func applyStatus(ctx context.Context, client kubernetes.Interface, in *networkingv1.Ingress, addresses []networkingv1.IngressLoadBalancerIngress) error {
	desired := applyv1.Ingress(in.Name, in.Namespace)
	if len(addresses) > 0 {
		status := applyv1.IngressLoadBalancerStatus()
		for _, a := range addresses {
			entry := applyv1.IngressLoadBalancerIngress()
			if a.IP != "" {
				entry.WithIP(a.IP)
			}
			if a.Hostname != "" {
				entry.WithHostname(a.Hostname)
			}
			status.WithIngress(entry)
		}
		desired.WithStatus(applyv1.IngressStatus().WithLoadBalancer(status))
	}
	_, err := client.NetworkingV1().Ingresses(in.Namespace).ApplyStatus(ctx, desired, metav1.ApplyOptions{FieldManager: fieldManager, Force: true})
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("update status of ingress %s/%s: %w", in.Namespace, in.Name, err)
	}
	return nil
}
