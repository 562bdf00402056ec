// Package check says what the sites in files would do on a new cluster. It compiles routes as the
// component ingress does, and judges them with what surrounds them: network policies, certificates and
// the settings of Traefik. What it cannot judge is listed, too.
package check
