// Package certificates provides HTTPS certificates for the host names of Ingresses and Gateways that
// have no valid certificate. The leader runs it.
//
// Each name gets a certificate of an internal CA at once, so that HTTPS always works. If an ACME
// server is configured, the package orders a certificate from it, which then replaces the first one.
// The gateway pods serve the responses to HTTP-01 challenges, and dns01 writes those to DNS-01
// challenges. Each certificate has one name. That of a wildcard also serves the names that it matches.
//
// The certificates are Secrets in the namespace of the gateway pods, together with the state of the
// last order. So a restart or another leader continues where the last one stopped. Keys that the pods
// do not need are in kube-system.
//
// A change of a Secret leads to decisions about only the host names that it can affect, see index.
// Once a minute all of them are checked for their age, without decoding anything again.
package certificates
