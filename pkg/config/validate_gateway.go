package config

import (
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
)

func (k *checker) defaultCertificate() {
	secret := k.cfg.Gateway.DefaultCertificate
	if secret == "" {
		return
	}
	namespace, name, _ := strings.Cut(secret, "/")
	if len(validation.IsDNS1123Label(namespace)) > 0 || len(validation.IsDNS1123Subdomain(name)) > 0 {
		k.addf("gateway.defaultCertificate", "%q is not a Secret as NAMESPACE/NAME, such as kube-system/wildcard", secret)
	}
}
