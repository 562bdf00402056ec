// Package gatewayapi computes what the gateway pods serve for the objects of the Gateway API:
//
//	Gateways, ListenerSets, routes, policies ─► Compile (pure) ─► documents, Services, statuses
//
// After a change of a route or of its Service, the controller compiles only that route again, unless
// routes of two kinds compete for a hostname on its listener. Other changes compile all objects.
//
// A Gateway has either an address of network.loadBalancerAddresses, or the addresses of the nodes,
// which it shares with Ingresses and other Gateways. A new Gateway gets an address of its own if one
// is free, and does not change that later. Each port of a Gateway has a Service that leads to a port
// of the gateway pods. Only ports 80 and 443 of the nodes belong to the Service of the pods
// themselves. With one Service per port, kelp can add a port without removing the addresses of the
// others, see package servicelb.
//
// The controller also installs the CustomResourceDefinitions, unless the user has installed others.
// They are not a packaged manifest: their size would delay the start of CoreDNS, and disabling the
// component would delete the objects of users.
package gatewayapi

//go:generate go run ./internal/crds
