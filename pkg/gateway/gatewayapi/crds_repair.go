package gatewayapi

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/gateway/traefik"
	"github.com/kelp-project/kelp/pkg/internal/placeholder"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// repairInterval is the time between checks for deleted and replaced definitions.
const repairInterval = time.Minute

var errOtherAPI = errors.New("the definitions of the Gateway API have changed")

// repairUntilChange creates deleted definitions and the GatewayClass again, until ctx is done or the
// API server serves other kinds or another release.
func (c clients) repairUntilChange(ctx context.Context, known api) {
	loop := poll.Loop{Every: repairInterval, Backoff: poll.Backoff{Min: time.Second, Max: repairInterval}, Warning: "failed to repair the Gateway API"}
	_ = loop.Run(ctx, func(ctx context.Context) error { // fails only with errOtherAPI
		failed := errors.Join(c.install(ctx), c.yield(ctx), traefik.Install(ctx, c.dynamic))
		now, err := c.served(ctx)
		switch {
		case err != nil:
		case now.version != known.version, !slices.Equal(now.missing(), known.missing()):
			return poll.Permanent(errOtherAPI)
		default:
			err = c.createClass(ctx, now)
		}
		return errors.Join(failed, err)
	})
}

// yield lets real definitions replace all placeholders, also those for Traefik. An earlier release, or
// an interrupted installation, leaves them with fields that conflict.
func (c clients) yield(ctx context.Context) error {
	list, err := c.metadata.Resource(placeholder.Resource).List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list CustomResourceDefinitions: %w", err)
	}
	for _, d := range list.Items {
		if placeholder.Conflicts(&d) {
			err = errors.Join(err, placeholder.Yield(ctx, c.dynamic, d.Name))
		}
	}
	return err
}

// createClass creates the GatewayClass for Gateways that kelp serves, if it does not exist.
func (c clients) createClass(ctx context.Context, served api) error {
	if !slices.Contains(served.resources, "gatewayclasses") {
		return nil
	}
	classes := c.gateway.GatewayV1().GatewayClasses()
	_, err := classes.Get(ctx, className, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		_, err = classes.Create(ctx, &gatewayv1.GatewayClass{
			ObjectMeta: metav1.ObjectMeta{Name: className},
			Spec:       gatewayv1.GatewayClassSpec{ControllerName: ControllerName, Description: new("Gateways in the gateway pods of kelp")},
		}, metav1.CreateOptions{FieldManager: fieldManager})
	}
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("create GatewayClass %s: %w", className, err)
	}
	return nil
}
