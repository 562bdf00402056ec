package gatewayapi

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/gateway/documents"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// Remove deletes the GatewayClass of kelp, the published documents and the Services, and resets the
// status of Gateways, because they are no longer served. The CustomResourceDefinitions remain, because
// deleting them would delete all Gateways and routes.
func (c *Controller) Remove(ctx context.Context) error {
	client, err := connect(c.opts.Kubeconfig)
	if err != nil {
		return err
	}
	return errors.Join(withdraw(ctx, client), client.yield(ctx))
}

func withdraw(ctx context.Context, client clients) error {
	classes, err := client.gateway.GatewayV1().GatewayClasses().List(ctx, metav1.ListOptions{})
	if apierrors.IsNotFound(err) {
		return nil // the Gateway API is not installed
	}
	if err != nil {
		return fmt.Errorf("list GatewayClasses: %w", err)
	}
	ours := map[gatewayv1.ObjectName]bool{}
	for _, class := range classes.Items {
		if class.Spec.ControllerName == ControllerName {
			ours[gatewayv1.ObjectName(class.Name)] = true
		}
	}
	if len(ours) == 0 {
		return nil
	}
	if err := errors.Join(client.removePublished(ctx), client.resetStatus(ctx, ours)); err != nil {
		return err
	}
	if ours[className] {
		if err := client.gateway.GatewayV1().GatewayClasses().Delete(ctx, className, metav1.DeleteOptions{}); err != nil && !apierrors.IsNotFound(err) {
			return fmt.Errorf("delete GatewayClass %s: %w", className, err)
		}
	}
	return nil
}

// removePublished deletes the documents and Services in the namespace of the gateway pods.
func (c clients) removePublished(ctx context.Context) error {
	own := metav1.ListOptions{LabelSelector: routing.SourceLabel + "=" + source}
	services, err := c.kube.CoreV1().Services(routing.Namespace).List(ctx, own)
	if err != nil {
		return fmt.Errorf("list services of the gateway: %w", err)
	}
	var existing []*corev1.Service
	for i := range services.Items {
		existing = append(existing, &services.Items[i])
	}
	return errors.Join(documents.Replace(ctx, c.kube, &documents.Set{Source: source}), c.writeServices(ctx, existing, nil))
}

// resetStatus gives the Gateways of the classes the status of one that no controller has seen.
func (c clients) resetStatus(ctx context.Context, classes map[gatewayv1.ObjectName]bool) error {
	gateways, err := c.gateway.GatewayV1().Gateways("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list Gateways: %w", err)
	}
	var failed []error
	for _, g := range gateways.Items {
		if !classes[g.Spec.GatewayClassName] {
			continue
		}
		old := g.Status
		pending := metav1.Condition{Status: metav1.ConditionUnknown, Reason: string(gatewayv1.GatewayReasonPending), Message: "Waiting for controller"}
		accepted, programmed := pending, pending
		accepted.Type, programmed.Type = string(gatewayv1.GatewayConditionAccepted), string(gatewayv1.GatewayConditionProgrammed)
		g.Status = gatewayv1.GatewayStatus{Conditions: conditions(old.Conditions, g.Generation, accepted, programmed)}
		if equality.Semantic.DeepEqual(old, g.Status) {
			continue
		}
		if _, err := c.gateway.GatewayV1().Gateways(g.Namespace).UpdateStatus(ctx, &g, metav1.UpdateOptions{FieldManager: fieldManager}); err != nil && !apierrors.IsNotFound(err) {
			failed = append(failed, fmt.Errorf("reset status of Gateway %s: %w", keyOf(&g), err))
		}
	}
	return errors.Join(failed...)
}
