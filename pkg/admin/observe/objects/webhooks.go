package objects

import (
	"context"
	"fmt"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// apiServices are registrations of aggregated APIs.
var apiServices = schema.GroupVersionResource{Group: "apiregistration.k8s.io", Version: "v1", Resource: "apiservices"}

// Webhook is an admission webhook.
type Webhook struct {
	Kind          string // ValidatingWebhookConfiguration or MutatingWebhookConfiguration
	Configuration metav1.ObjectMeta
	Name          string
	Service       *admissionv1.ServiceReference // nil if the webhook has a URL
	Rules         []admissionv1.RuleWithOperations
	// Optional is set if the API server accepts writes when the webhook fails.
	Optional bool
	// Endpoints is the number of ready endpoints of the Service.
	Endpoints int
}

// Matches reports whether the API server can send an operation on a resource to the webhook. It
// ignores the selectors.
func (w Webhook) Matches(operation admissionv1.OperationType, group, resource string) bool {
	return slices.ContainsFunc(w.Rules, func(r admissionv1.RuleWithOperations) bool {
		return (slices.Contains(r.Operations, admissionv1.OperationAll) || slices.Contains(r.Operations, operation)) &&
			(slices.Contains(r.APIGroups, "*") || slices.Contains(r.APIGroups, group)) &&
			(slices.Contains(r.Resources, "*") || slices.Contains(r.Resources, "*/*") || slices.Contains(r.Resources, resource))
	})
}

// Scope describes the resources that the webhook receives.
func (w Webhook) Scope() string {
	var list []string
	for _, r := range w.Rules {
		for _, resource := range r.Resources {
			if resource == "*" || resource == "*/*" {
				resource = "all resources"
				if !slices.Contains(r.APIGroups, "*") {
					resource += " of " + strings.Join(groupNames(r.APIGroups), ", ")
				}
			}
			if !slices.Contains(list, resource) {
				list = append(list, resource)
			}
		}
	}
	if len(list) > 5 {
		return fmt.Sprintf("%s and %d others", strings.Join(list[:4], ", "), len(list)-4)
	}
	return strings.Join(list, ", ")
}

// groupNames returns the names of API groups, "core" for the one without a name.
func groupNames(groups []string) []string {
	names := slices.Clone(groups)
	for i, name := range names {
		if name == "" {
			names[i] = "core"
		}
	}
	return names
}

// webhooks returns all admission webhooks, with the number of ready endpoints of their Services.
func (c Client) webhooks(ctx context.Context) ([]Webhook, error) {
	validating, err := c.Kube.AdmissionregistrationV1().ValidatingWebhookConfigurations().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	mutating, err := c.Kube.AdmissionregistrationV1().MutatingWebhookConfigurations().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	var all []Webhook
	optional := func(p *admissionv1.FailurePolicyType) bool { return p != nil && *p == admissionv1.Ignore }
	for _, conf := range validating.Items {
		for _, w := range conf.Webhooks {
			all = append(all, Webhook{Kind: "ValidatingWebhookConfiguration", Configuration: conf.ObjectMeta, Name: w.Name, Service: w.ClientConfig.Service, Rules: w.Rules, Optional: optional(w.FailurePolicy)})
		}
	}
	for _, conf := range mutating.Items {
		for _, w := range conf.Webhooks {
			all = append(all, Webhook{Kind: "MutatingWebhookConfiguration", Configuration: conf.ObjectMeta, Name: w.Name, Service: w.ClientConfig.Service, Rules: w.Rules, Optional: optional(w.FailurePolicy)})
		}
	}
	return all, c.countEndpoints(ctx, all)
}

// countEndpoints sets the number of ready endpoints of each webhook.
func (c Client) countEndpoints(ctx context.Context, all []Webhook) error {
	var names []string
	for _, w := range all {
		if w.Service != nil && !slices.Contains(names, w.Service.Name) {
			names = append(names, w.Service.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	list, err := c.Kube.DiscoveryV1().EndpointSlices("").List(ctx, metav1.ListOptions{LabelSelector: discoveryv1.LabelServiceName + " in (" + strings.Join(names, ",") + ")"})
	if err != nil {
		return err
	}
	for _, s := range list.Items {
		for i, w := range all {
			if w.Service != nil && w.Service.Namespace == s.Namespace && w.Service.Name == s.Labels[discoveryv1.LabelServiceName] {
				all[i].Endpoints += ReadyEndpoints(s)
			}
		}
	}
	return nil
}

// ReadyEndpoints returns the number of ready endpoints in slices.
func ReadyEndpoints(list ...discoveryv1.EndpointSlice) int {
	ready := 0
	for _, s := range list {
		for _, e := range s.Endpoints {
			if e.Conditions.Ready == nil || *e.Conditions.Ready {
				ready++
			}
		}
	}
	return ready
}

// aggregated returns the registrations of APIs that pods serve.
func (c Client) aggregated(ctx context.Context) ([]unstructured.Unstructured, error) {
	all, err := c.custom(ctx, apiServices)
	return slices.DeleteFunc(all, func(o unstructured.Unstructured) bool { return Field(o, "spec", "service", "name") == "" }), err
}
