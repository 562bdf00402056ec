package routing

import "testing"

func TestAnnotationsSelectIssuer(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		annotations map[string]string
		want        Issuer
		invalid     bool
	}{
		{nil, IssuerDefault, false},
		{map[string]string{IssuerAnnotation: "internal", "kubernetes.io/tls-acme": "true"}, IssuerInternal, false},
		{map[string]string{IssuerAnnotation: "none"}, IssuerNone, false},
		{map[string]string{IssuerAnnotation: "letsencrypt"}, IssuerDefault, true},
		{map[string]string{"kubernetes.io/tls-acme": "true"}, IssuerACME, false},
		{map[string]string{"kubernetes.io/tls-acme": "false"}, IssuerDefault, false},
		{map[string]string{"kubernetes.io/tls-acme": "true", "cert-manager.io/cluster-issuer": "letsencrypt"}, IssuerInternal, false},
	} {
		if got, err := IssuerOf(c.annotations); got != c.want || (err != nil) != c.invalid {
			t.Errorf("%v: got %q, %v; want %q", c.annotations, got, err, c.want)
		}
	}
}
