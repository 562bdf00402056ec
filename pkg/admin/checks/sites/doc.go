// Package sites judges Ingresses and routes, with their Services and certificates.
package sites
