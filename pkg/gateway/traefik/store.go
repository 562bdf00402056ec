package traefik

import (
	"encoding/json"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// TLSStoreKind is the kind of a TLSStore.
const TLSStoreKind = "TLSStore"

// TLSStore has certificates for all routes, if its name is default.
type TLSStore struct {
	metav1.ObjectMeta
	Group string
	Spec  struct {
		DefaultCertificate   Certificate     `json:"defaultCertificate"`
		Certificates         []Certificate   `json:"certificates"`
		DefaultGeneratedCert json.RawMessage `json:"defaultGeneratedCert"`
	}
	// Unknown and Invalid are as in an IngressRoute.
	Unknown []string
	Invalid error
}

// Certificate names a Secret in the namespace of its TLSStore.
type Certificate struct {
	SecretName string `json:"secretName"`
}
