package server

import (
	"cmp"
	"context"

	"github.com/kelp-project/kelp/pkg/addons/gateway/gatewayapi"
	"github.com/kelp-project/kelp/pkg/addons/gateway/ingress"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/supervisor"
	"github.com/kelp-project/kelp/pkg/supervisor/names"
)

// gatewayComponents lists the components that compute what the gateway pods serve.
func gatewayComponents(s *subsystems) []supervisor.Component {
	ingresses := ingress.New(ingress.Options{Kubeconfig: s.kubeconfig, ClusterDomain: s.config.Network.ClusterDomain})
	gateways := gatewayapi.New(gatewayapi.Options{Kubeconfig: s.kubeconfig, Addresses: s.loadBalancerAddresses})
	list := []struct {
		name       string
		run, ready func(context.Context) error
		remove     func(context.Context) error // cleans up while the gateway is disabled, or nil
		wants      []string
	}{
		{names.Ingress, ingresses.Run, ingresses.Ready, ingresses.Remove, nil},
		// The CustomResourceDefinitions are large: pods need CoreDNS first.
		{names.GatewayAPI, gateways.Run, gateways.Ready, gateways.Remove, []string{names.PackagedComponents}},
	}
	var components []supervisor.Component
	for _, c := range list {
		components = append(components, supervisor.Component{
			Name: c.name, After: []string{names.APIServer}, Wants: c.wants,
			Run: s.gateway.Run(c.run, c.remove), Ready: s.gateway.Ready(c.ready), Message: s.gateway.Message("disabled"),
		})
	}
	return append(components, supervisor.Component{
		Name: names.GatewayCertificates, After: []string{names.APIServer}, Run: s.gateway.Run(s.websites.Run, nil), Ready: s.gateway.Ready(s.websites.Ready),
		Message: func() string { return cmp.Or(s.gateway.Message("disabled")(), s.websites.Message()) },
	})
}

// loadBalancerAddresses returns the addresses that Services and Gateways can have for themselves.
func (s *subsystems) loadBalancerAddresses() []config.AddressRange {
	if !s.serviceLB.On() {
		return nil
	}
	return s.config.Network.LoadBalancerAddresses
}
