package flags

import (
	"strconv"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/arguments"
	"github.com/kelp-project/kelp/pkg/pki"
)

// Identity has the certificates and the port of the controller manager or the scheduler.
type Identity struct {
	Client  string // name of the client certificate in package pki
	Serving string // name of the serving certificate in package pki
	Port    int    // loopback port for health and metrics
}

// ClientArgs adds the arguments for the connection to the API server, and for serving health and
// metrics on loopback.
func ClientArgs(s *arguments.Set, cfg config.Config, p config.Paths, id Identity) {
	const own = "kelp manages the certificates, see kelp certificate"
	kubeconfig, serving := pki.KubeconfigOf(p, id.Client), pki.FilesOf(p, id.Serving)
	for _, key := range []string{"kubeconfig", "authentication-kubeconfig", "authorization-kubeconfig"} {
		s.Owned(key, kubeconfig, own)
	}
	s.Owned("client-ca-file", pki.CAFiles(p, pki.ClientCA).Cert, own)
	s.Owned("requestheader-client-ca-file", pki.CAFiles(p, pki.RequestHeaderCA).Cert, own)
	s.Owned("tls-cert-file", serving.Cert, own)
	s.Owned("tls-private-key-file", serving.Key, own)
	s.Default("bind-address", "127.0.0.1")
	s.Default("secure-port", strconv.Itoa(id.Port))
	s.Config("profiling", strconv.FormatBool(cfg.ProfilingEnabled()))
	// A lease per component would cause more writes to the datastore.
	const elected = "kelp has one leader election for all components"
	s.Owned("leader-elect", "false", elected)
	for _, key := range []string{"lease-duration", "renew-deadline", "retry-period", "resource-lock", "resource-name", "resource-namespace"} {
		s.Refused("leader-elect-"+key, elected)
	}
	s.Refused("master", "the kubeconfig contains the server")
	s.Refused("cert-dir", own)
	for _, key := range []string{"emulated-version", "min-compatibility-version"} {
		s.Refused(key, "all components share it: set it for kube-apiserver")
	}
	Common(s)
}
