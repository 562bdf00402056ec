package ingress

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/gateway/documents"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// Remove deletes the published documents, and the addresses of the gateway from the status of
// Ingresses.
func (c *Controller) Remove(ctx context.Context) error {
	all, err := c.connect()
	if err != nil {
		return err
	}
	client := all.Kube
	secrets := client.CoreV1().Secrets(routing.Namespace)
	list, err := secrets.List(ctx, metav1.ListOptions{LabelSelector: routing.SourceLabel + "=" + names.Ingress})
	if err != nil {
		return fmt.Errorf("list secrets of the gateway: %w", err)
	}
	var published []*corev1.Secret
	for i := range list.Items {
		published = append(published, &list.Items[i])
	}
	problems := []error{documents.Publish(ctx, secrets, published, newSet())}
	ingresses, err := client.NetworkingV1().Ingresses("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return errors.Join(append(problems, fmt.Errorf("list ingresses: %w", err))...)
	}
	for i := range ingresses.Items {
		in := &ingresses.Items[i]
		if slices.ContainsFunc(in.ManagedFields, func(f metav1.ManagedFieldsEntry) bool { return f.Manager == fieldManager }) {
			problems = append(problems, applyStatus(ctx, client, in, nil))
		}
	}
	return errors.Join(problems...)
}
