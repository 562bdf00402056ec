package gatewayapi

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/addons/gateway/documents"
	"github.com/kelp-project/kelp/pkg/addons/gateway/routing"
)

const (
	// conflictInterval is the time until the next attempt if an object has changed in the meantime.
	conflictInterval = 200 * time.Millisecond
	// retryInterval is the time until the next attempt after another error.
	retryInterval = 10 * time.Second
)

// update publishes what the gateway pods serve now, and writes statuses. It returns when to try
// again.
func (c *cluster) update(ctx context.Context) time.Duration {
	err := c.sync(ctx)
	switch {
	case err == nil || ctx.Err() != nil:
		return 0
	case apierrors.IsConflict(err):
		return conflictInterval
	case !documents.NotDeployed(err):
		log.G(ctx).WithError(err).WithField("retry", retryInterval).Warn("failed to update gateway configuration")
	}
	return retryInterval
}

func (c *cluster) sync(ctx context.Context) error {
	state, err := c.state(ctx)
	if err != nil {
		return err
	}
	result, invalid := Compile(state) // without the documents that are too large
	var conflict error
	failed := []error{invalid}
	if c.others != nil {
		if err := c.others.references.err; err != nil {
			return err // the result is for missing objects
		}
		failed = append(failed, c.writeServices(ctx, state.GatewayServices, result.Services), c.publish(ctx, &result.Documents))
	}
	for _, o := range result.Changed {
		switch err := c.writeStatus(ctx, o); {
		case apierrors.IsConflict(err):
			conflict = err
		case err != nil && !apierrors.IsNotFound(err):
			failed = append(failed, fmt.Errorf("write status of %T %s: %w", o, keyOf(o), err))
		}
	}
	if err := errors.Join(failed...); err != nil {
		return err
	}
	return conflict
}

func (c *cluster) publish(ctx context.Context, set *documents.Set) error {
	current, err := c.others.documents.List(labels.Everything())
	if err != nil {
		return fmt.Errorf("list documents: %w", err)
	}
	return documents.Publish(ctx, c.kube.CoreV1().Secrets(routing.Namespace), current, set)
}

func (c clients) writeStatus(ctx context.Context, o metav1.Object) error {
	api, opts := c.gateway.GatewayV1(), metav1.UpdateOptions{FieldManager: fieldManager}
	var err error
	switch o := o.(type) {
	case *gatewayv1.GatewayClass:
		_, err = api.GatewayClasses().UpdateStatus(ctx, o, opts)
	case *gatewayv1.Gateway:
		_, err = api.Gateways(o.Namespace).UpdateStatus(ctx, o, opts)
	case *gatewayv1.ListenerSet:
		_, err = api.ListenerSets(o.Namespace).UpdateStatus(ctx, o, opts)
	case *gatewayv1.HTTPRoute:
		_, err = api.HTTPRoutes(o.Namespace).UpdateStatus(ctx, o, opts)
	case *gatewayv1.GRPCRoute:
		_, err = api.GRPCRoutes(o.Namespace).UpdateStatus(ctx, o, opts)
	case *gatewayv1.TLSRoute:
		_, err = api.TLSRoutes(o.Namespace).UpdateStatus(ctx, o, opts)
	case *gatewayv1.BackendTLSPolicy:
		_, err = api.BackendTLSPolicies(o.Namespace).UpdateStatus(ctx, o, opts)
	}
	return err
}

// appliedAnnotation contains a hash of what this package has applied.
const appliedAnnotation = "kelp.io/applied"

// writeServices applies the Services that have changed, and deletes those that are no longer needed.
func (c clients) writeServices(ctx context.Context, existing, wanted []*corev1.Service) error {
	services := c.kube.CoreV1().Services(routing.Namespace)
	remaining := map[string]*corev1.Service{}
	for _, s := range existing {
		if s.Labels[routing.SourceLabel] == source {
			remaining[s.Name] = s
		}
	}
	var failed []error
	force := true
	for _, s := range wanted {
		have := remaining[s.Name]
		delete(remaining, s.Name)
		text, err := applyText(s)
		if err != nil {
			return err
		}
		if have != nil && have.Annotations[appliedAnnotation] == s.Annotations[appliedAnnotation] && equality.Semantic.DeepDerivative(s.Spec, have.Spec) {
			continue
		}
		if _, err := services.Patch(ctx, s.Name, types.ApplyPatchType, text, metav1.PatchOptions{FieldManager: fieldManager, Force: &force}); err != nil {
			failed = append(failed, fmt.Errorf("apply service %s: %w", keyOf(s), err))
		}
	}
	for name, s := range remaining {
		if err := services.Delete(ctx, name, metav1.DeleteOptions{}); err != nil && !apierrors.IsNotFound(err) {
			failed = append(failed, fmt.Errorf("delete service %s: %w", keyOf(s), err))
		}
	}
	return errors.Join(failed...)
}

// applyText returns a Service as JSON, after adding the annotation with its hash.
func applyText(s *corev1.Service) ([]byte, error) {
	text, err := json.Marshal(s)
	if err != nil {
		return nil, fmt.Errorf("encode service %s: %w", keyOf(s), err)
	}
	hash := sha256.Sum256(text)
	s.Annotations[appliedAnnotation] = hex.EncodeToString(hash[:8])
	if text, err = json.Marshal(s); err != nil {
		return nil, fmt.Errorf("encode service %s: %w", keyOf(s), err)
	}
	return text, nil
}
