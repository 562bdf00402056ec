// Package ingress computes what the gateway pods serve for Ingresses, and for IngressRoutes of Traefik:
//
//	Ingress, IngressRoute, Middleware, Service, Secret, ConfigMap ─► compile ─► documents ─► gateway pods
//
// It runs on the leader. A change updates only the documents of the Ingresses that it affects. Of
// Secrets and ConfigMaps, the caches contain only the names: their content is read when an Ingress
// that refers to them is compiled.
//
// Ingresses can have the annotations of ingress-nginx and Traefik, and those of the classes nginx and
// traefik behave as with these controllers. What kelp does not support is reported in an event.
// If an annotation that limits access is not supported, the requests are rejected.
package ingress
