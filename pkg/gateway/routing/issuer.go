package routing

import "fmt"

// Issuer selects who issues the automatic certificates for host names.
type Issuer string

// Issuers. IssuerDefault is the ACME server if gateway.acme.email is set, otherwise the internal CA.
const (
	IssuerDefault  Issuer = ""
	IssuerACME     Issuer = "acme"
	IssuerInternal Issuer = "internal"
	IssuerNone     Issuer = "none"
)

// IssuerAnnotation is the annotation of Ingresses, Gateways and routes that selects the Issuer.
const IssuerAnnotation = "kelp.io/certificates"

// IssuerOf returns the Issuer that the annotations of an object select. It understands those of
// cert-manager, too: until cert-manager has stored its certificate, the gateway uses the internal CA.
func IssuerOf(annotations map[string]string) (Issuer, error) {
	switch issuer := Issuer(annotations[IssuerAnnotation]); issuer {
	case IssuerACME, IssuerInternal, IssuerNone:
		return issuer, nil
	case IssuerDefault:
	default:
		return IssuerDefault, fmt.Errorf("annotation %s is %q; use %s, %s or %s", IssuerAnnotation, issuer, IssuerACME, IssuerInternal, IssuerNone)
	}
	for _, name := range []string{"cert-manager.io/issuer", "cert-manager.io/cluster-issuer"} {
		if annotations[name] != "" {
			return IssuerInternal, nil
		}
	}
	if annotations["kubernetes.io/tls-acme"] == "true" {
		return IssuerACME, nil
	}
	return IssuerDefault, nil
}
