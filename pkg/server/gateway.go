package server

import (
	"time"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/gatewayapi"
	"github.com/kelp-project/kelp/pkg/gateway/ingress"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// gatewayComponents lists the components that compute what the gateway pods serve.
func gatewayComponents(s *subsystems) []supervisor.Component {
	ingresses := ingress.New(ingress.Options{Kubeconfig: s.kubeconfig, ClusterDomain: s.config.Network.ClusterDomain, Config: &s.sites})
	gateways := gatewayapi.New(gatewayapi.Options{Kubeconfig: s.kubeconfig, Addresses: s.loadBalancerAddresses})
	after := []string{names.APIServer}
	return []supervisor.Component{
		{Name: names.Ingress, After: after, Run: ingresses.Run, Ready: ingresses.Ready, Enabled: s.gateway, OnDisable: ingresses.Remove},
		{
			// The CustomResourceDefinitions are large: pods need CoreDNS first.
			Name: names.GatewayAPI, After: after, Wants: []string{names.PackagedComponents}, WantsLimit: 15 * time.Second,
			Run: gateways.Run, Ready: gateways.Ready, Enabled: s.gatewayAPI, OnDisable: gateways.Remove,
		},
		{Name: names.GatewayCertificates, After: after, Run: s.websites.Run, Ready: s.websites.Ready, Message: s.websites.Message, Enabled: s.gateway},
	}
}

// servesGatewayAPI reports whether the gateway also serves the Gateway API, besides Ingresses.
func servesGatewayAPI(cfg config.Config) bool {
	return !cfg.Disabled(names.Gateway) && !cfg.Disabled(names.GatewayAPI)
}

// loadBalancerAddresses returns the addresses that Services and Gateways can have for themselves.
func (s *subsystems) loadBalancerAddresses() []config.AddressRange {
	if !s.serviceLB.On() {
		return nil
	}
	return s.config.Network.LoadBalancerAddresses
}
