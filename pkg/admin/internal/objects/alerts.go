package objects

import (
	"context"
	"slices"

	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// ListForAlerts reads nodes, upgrades, routes and certificates. These are also the keys of its errors.
func (c Client) ListForAlerts(ctx context.Context) Cluster {
	var all Cluster
	r := &requests{errs: map[string]string{}}
	r.addUntimed("nodes", func() (err error) { all.Nodes, err = c.Nodes(ctx); return err })
	r.addUntimed("upgrades", func() (err error) { all.Upgrades, err = own[apis.Upgrade](ctx, c, apis.Upgrades); return err })
	r.addUntimed("routes", func() (err error) { all.Routes, err = c.routesAndGateway(ctx); return err })
	r.addUntimed("certificates", func() (err error) { all.Certificates, err = c.certificates(ctx); return err })
	r.running.Wait()
	all.Errs = r.errs
	return all
}

// routesAndGateway adds a problem to those of the routes if the gateway has pods, and none is ready.
func (c Client) routesAndGateway(ctx context.Context) ([]RouteProblem, error) {
	ofGateway := metav1.ListOptions{LabelSelector: discoveryv1.LabelServiceName + "=" + names.Gateway}
	list, err := c.Kube.DiscoveryV1().EndpointSlices(routing.Namespace).List(ctx, ofGateway)
	if err != nil {
		return nil, err
	}
	var all Cluster
	err = c.readRoutes(ctx, &all)
	found := all.Routes
	hasPods := slices.ContainsFunc(list.Items, func(s discoveryv1.EndpointSlice) bool { return len(s.Endpoints) > 0 })
	if hasPods && ReadyEndpoints(list.Items...) == 0 {
		found = append(found, RouteProblem{
			Kind: "Service", Namespace: routing.Namespace, Name: names.Gateway, Failing: true, Problems: []string{"no pod of the gateway is ready"},
		})
	}
	return found, err
}
