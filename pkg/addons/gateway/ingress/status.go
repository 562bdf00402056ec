package ingress

import (
	"context"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	applyv1 "k8s.io/client-go/applyconfigurations/networking/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/addons/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/supervisor/names"
)

const (
	// fieldManager owns the status of Ingresses that kelp serves.
	fieldManager = "kelp-ingress"
	// reportDelay is how long a problem must last before it is reported. kubectl apply can create an
	// Ingress before its Service.
	reportDelay = 5 * time.Second
)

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

// problem is what is wrong with an Ingress.
type problem struct {
	text     string
	since    time.Time
	reported bool
}

// report creates an event about the problems of an Ingress, once for each content.
func (r *reconciler) report(ctx context.Context, in *networkingv1.Ingress, problems []string) {
	object, text := key(ingressKind, in.Namespace, in.Name), strings.Join(problems, "; ")
	if text == "" {
		r.forget(object)
		return
	}
	if r.isDue(object, text) {
		kubeclient.Record(ctx, r.client, kubeclient.Event{
			Object:  corev1.ObjectReference{APIVersion: "networking.k8s.io/v1", Kind: ingressKind, Namespace: in.Namespace, Name: in.Name, UID: in.UID},
			Warning: true, Reason: "NotSupported", Message: text, Component: names.Ingress, Once: true,
		})
	}
}

// isDue reports whether a problem has to be reported now. If it is new, the Ingress is processed again
// later.
func (r *reconciler) isDue(object, text string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	known := r.problems[object]
	if known == nil || known.text != text {
		r.problems[object] = &problem{text: text, since: time.Now()}
		r.queue.AddAfter(object, reportDelay)
		return false
	}
	due := !known.reported && time.Since(known.since) >= reportDelay
	known.reported = known.reported || due
	return due
}

// forget removes the problems of an Ingress.
func (r *reconciler) forget(object string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.problems, object)
}
