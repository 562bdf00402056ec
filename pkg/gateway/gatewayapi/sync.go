package gatewayapi

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/gateway/documents"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
)

const (
	// conflictInterval is the time until the next attempt if an object has changed in the meantime.
	conflictInterval = 200 * time.Millisecond
	// retryInterval is the time until the next attempt after another error.
	retryInterval = 10 * time.Second
)

// update publishes what the gateway pods serve now, and writes statuses. It returns when to try
// again.
func (c *cluster) update(ctx context.Context) (time.Duration, error) {
	err := c.sync(ctx)
	switch {
	case apierrors.IsConflict(err):
		return conflictInterval, nil
	case documents.NotDeployed(err):
		return retryInterval, nil
	}
	return 0, err
}

// sync applies the changes since the last call.
func (c *cluster) sync(ctx context.Context) (err error) {
	changed := c.pending.take()
	defer func() {
		if err != nil {
			c.pending.retry(changed)
		}
	}()
	if c.compiler != nil && !changed.others && slices.Equal(c.compiler.state.Addresses, c.addresses()) {
		if done, err := c.syncRoutes(ctx, changed); done {
			return err
		}
	}
	c.compiler, changed.others = nil, true
	state, err := c.state(ctx)
	if err != nil {
		return err
	}
	if c.others == nil {
		result, invalid := Compile(state)
		return c.writeStatuses(ctx, result, invalid)
	}
	all := compileAll(state)
	result, invalid := all.finish() // without the documents that are too large
	if err := c.others.references.err; err != nil {
		return err // the result is for missing objects
	}
	c.compiler = all
	return c.writeStatuses(ctx, result, invalid, c.writeServices(ctx, state.GatewayServices, result.Services), c.publish(ctx, c.others.documents.List(), &result.Documents))
}

// syncRoutes applies changes of routes and of their Services. It does nothing and returns false if they
// affect other routes.
func (c *cluster) syncRoutes(ctx context.Context, changed changes) (done bool, err error) {
	ids := maps.Clone(changed.routes)
	for service := range changed.services {
		maps.Copy(ids, c.compiler.readers[service])
	}
	routes := map[routeID]metav1.Object{}
	var published []any
	for id := range ids {
		found, _ := c.others.documents.ByIndex(byRoute, id.String()) // fails only for unknown indexes
		routes[id], published = c.route(id), append(published, found...)
	}
	c.others.references.resume(ctx)
	result, done, invalid := c.compiler.update(State{
		Gateways: listOf[*gatewayv1.Gateway](c, "gateways"), ListenerSets: listOf[*gatewayv1.ListenerSet](c, "listenersets"),
		Policies: listOf[*gatewayv1.BackendTLSPolicy](c, "backendtlspolicies"),
	}, routes)
	if !done || c.others.references.err != nil {
		return false, nil
	}
	return true, c.writeStatuses(ctx, result, invalid, c.publish(ctx, published, &result.Documents))
}

// writeStatuses writes the statuses of a result. Its error includes those of the earlier steps. It is a
// conflict only if nothing else has failed.
func (c *cluster) writeStatuses(ctx context.Context, result Result, failed ...error) error {
	var conflict error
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

// publish replaces published Secrets with a set.
func (c *cluster) publish(ctx context.Context, published []any, set *documents.Set) error {
	return documents.Publish(ctx, c.kube.CoreV1().Secrets(routing.Namespace), kubewatch.Typed[*corev1.Secret](published), set)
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
		if _, err := services.Patch(ctx, s.Name, types.ApplyPatchType, text, metav1.PatchOptions{FieldManager: fieldManager, Force: new(true)}); err != nil {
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
