package controlplane_test

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/gateway-api/pkg/client/clientset/versioned"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/gatewayapi"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// gatewaysArePublished installs the Gateway API, and checks the statuses of its objects and what kelp
// creates for a Gateway with an address of its own. The namespace and the Service of the gateway pods
// must exist.
func gatewaysArePublished(t testing.TB, p *plane, cfg config.Config, client kubernetes.Interface) {
	t.Helper()
	api := must(versioned.NewForConfig(must(clientcmd.BuildConfigFromFlags("", cfg.Kubeconfig.Path))(t)))(t).GatewayV1()
	pool := []config.AddressRange{{Prefix: netip.MustParsePrefix("198.51.100.0/24")}}
	controller := gatewayapi.New(gatewayapi.Options{Kubeconfig: cfg.Kubeconfig.Path, Addresses: func() []config.AddressRange { return pool }})
	ctx, stop := context.WithCancel(p.ctx)
	done := make(chan error, 1)
	go func() { done <- controller.Run(ctx) }()
	p.ready("gateway-api", controller.Ready)
	p.ready("GatewayClass", func(ctx context.Context) error {
		class, err := api.GatewayClasses().Get(ctx, "kelp", metav1.GetOptions{})
		if err == nil && (!meta.IsStatusConditionTrue(class.Status.Conditions, "Accepted") || len(class.Status.SupportedFeatures) == 0) {
			err = fmt.Errorf("its status is %+v", class.Status)
		}
		return err
	})

	must(api.Gateways("default").Create(p.ctx, &gatewayv1.Gateway{
		ObjectMeta: metav1.ObjectMeta{Name: "web"},
		Spec:       gatewayv1.GatewaySpec{GatewayClassName: "kelp", Listeners: []gatewayv1.Listener{{Name: "http", Port: 80, Protocol: gatewayv1.HTTPProtocolType}}},
	}, metav1.CreateOptions{}))(t)
	must(api.HTTPRoutes("default").Create(p.ctx, &gatewayv1.HTTPRoute{
		ObjectMeta: metav1.ObjectMeta{Name: "web"},
		Spec:       gatewayv1.HTTPRouteSpec{CommonRouteSpec: gatewayv1.CommonRouteSpec{ParentRefs: []gatewayv1.ParentReference{{Name: "web"}}}},
	}, metav1.CreateOptions{}))(t)
	published := metav1.ListOptions{LabelSelector: routing.SourceLabel + "=gateway-api"}
	p.ready("Service of the Gateway", func(ctx context.Context) error {
		list, err := client.CoreV1().Services(routing.Namespace).List(ctx, published)
		if err != nil || len(list.Items) != 1 {
			return fmt.Errorf("%d Services, %w", len(list.Items), err)
		}
		list.Items[0].Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: "198.51.100.7"}}
		_, err = client.CoreV1().Services(routing.Namespace).UpdateStatus(ctx, &list.Items[0], metav1.UpdateOptions{})
		return err
	})
	p.ready("Gateway", func(ctx context.Context) error {
		g, err := api.Gateways("default").Get(ctx, "web", metav1.GetOptions{})
		if err == nil && (!meta.IsStatusConditionTrue(g.Status.Conditions, "Programmed") || len(g.Status.Addresses) != 1 || g.Status.Addresses[0].Value != "198.51.100.7" || g.Status.Listeners[0].AttachedRoutes != 1) {
			err = fmt.Errorf("its status is %+v", g.Status)
		}
		return err
	})
	awaitDocuments := func(want int) {
		t.Helper()
		p.ready("documents", func(ctx context.Context) error {
			secrets, err := client.CoreV1().Secrets(routing.Namespace).List(ctx, published)
			services, err2 := client.CoreV1().Services(routing.Namespace).List(ctx, published)
			if err := errors.Join(err, err2); err != nil {
				return err
			}
			if len(secrets.Items) != want || want == 0 && len(services.Items) > 0 {
				return fmt.Errorf("%d documents and %d Services", len(secrets.Items), len(services.Items))
			}
			return nil
		})
	}
	awaitDocuments(2) // a listener and a route

	stop()
	if err := errors.Join(<-done, controller.Remove(p.ctx)); err != nil {
		t.Error(err)
	}
	awaitDocuments(0)
	if g := must(api.Gateways("default").Get(p.ctx, "web", metav1.GetOptions{}))(t); len(g.Status.Addresses) > 0 {
		t.Errorf("after the gateway was disabled, the Gateway has the addresses %v", g.Status.Addresses)
	}
	if _, err := api.GatewayClasses().Get(p.ctx, "kelp", metav1.GetOptions{}); err == nil {
		t.Error("the GatewayClass exists after the gateway was disabled")
	}
}
