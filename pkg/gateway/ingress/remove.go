package ingress

import (
	"context"
	"errors"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/gateway/documents"
)

// Remove deletes the published documents, and the addresses of the gateway from the status of
// Ingresses.
func (c *Controller) Remove(ctx context.Context) error {
	all, err := c.connect()
	if err != nil {
		return err
	}
	client := all.Kube
	problems := []error{documents.Replace(ctx, client, newSet())}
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
