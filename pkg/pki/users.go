package pki

import (
	"crypto/x509"
	"fmt"
	"slices"

	"k8s.io/apiserver/pkg/authentication/user"
)

// The names in the client certificates of a server.
const (
	// AdminUser is the name in the administrator's kubeconfigs.
	AdminUser         = "system:admin"
	kelpUser          = "system:kelp"
	kubeletClientUser = "system:kelp:apiserver"
	aggregatorUser    = "system:auth-proxy"
)

// IsComponent reports whether a name in a client certificate is that of a part of a server. Such a certificate
// never leaves its server.
func IsComponent(name string) bool {
	return slices.Contains([]string{kelpUser, kubeletClientUser, aggregatorUser, user.KubeControllerManager, user.KubeScheduler}, name)
}

// Certificate returns the leaf certificate with a name, as it is on the disk.
func (e *Engine) Certificate(name string) (c *x509.Certificate, _ error) {
	err := e.locked(func() error {
		found, err := Read(slices.DeleteFunc(slices.Clone(e.table), func(entry Entry) bool { return entry.Name != name }))
		if err != nil {
			return err
		}
		if len(found[name].Chain) == 0 {
			return fmt.Errorf("certificate %s is missing or invalid", name)
		}
		c = found[name].Chain[0]
		return nil
	})
	return c, err
}
