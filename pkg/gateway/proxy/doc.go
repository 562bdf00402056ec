// Package proxy is the data plane of the gateway, which runs in a pod on each node. It reads the
// documents of package routing and the EndpointSlices, and forwards requests to pods:
//
//	source ─► documents ─► snapshot: table, rules, certificates
//	                            │
//	client ─► port ─► handler ──┴─► rule ─► backend ─► pod
//
// A change replaces the snapshot with one that shares all unchanged hosts with it. Requests use the one
// that was current when they began, and connections stay open. Only a new port needs a new server.
//
// All requests pass httputil.ReverseProxy and http.Transport. See docs/internals/adr/0007-gateway-data-plane.md.
package proxy
