// Package traefik reads the objects Middleware and IngressRoute of Traefik, in both of its API groups:
//
//	Middleware            ─► Compile   ─► steps of a rule
//	rule of IngressRoute  ─► ParseRule ─► host names and matches
//
// The packages ingress and gatewayapi build their routes from these. What is not supported is a problem
// for an event. If it may limit access, it is an error, and the rule must reject all requests.
package traefik
