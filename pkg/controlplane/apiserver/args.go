package apiserver

import (
	"net/netip"
	"strconv"
	"strings"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/controlplane/internal/flags"
	"github.com/kelp-project/kelp/pkg/internal/arguments"
	"github.com/kelp-project/kelp/pkg/pki"
)

// Datastore says how the API server connects to the datastore.
type Datastore struct {
	URLs     []string
	CAFile   string
	CertFile string
	KeyFile  string
}

// cipherSuites are the TLS 1.2 suites with forward secrecy and without CBC. Those of TLS 1.3 cannot
// be configured.
var cipherSuites = []string{
	"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
	"TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256", "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
	"TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
}

// Hints for arguments that users cannot set.
const (
	fixed     = "it cannot be changed"
	ownCerts  = "kelp manages the certificates, see kelp certificate"
	datastore = "set datastore.kind or datastore.endpoint"
)

// Args returns kelp's arguments for kube-apiserver. The feature gates are those of the whole
// process.
func Args(cfg config.Config, p config.Paths, store Datastore, gates []string) *arguments.Set {
	s := arguments.NewSet("kube-apiserver")
	listenerArgs(s, cfg, p)
	datastoreArgs(s, store)
	identityArgs(s, cfg, p)
	if !UserManagesEncryption(cfg) {
		s.Default(encryptionArg, p.Encryption)
		s.Default(encryptionArg+"-automatic-reload", "true")
	}
	s.Append("enable-admission-plugins", "NodeRestriction")
	s.Config("service-cluster-ip-range", config.Texts(cfg.Network.ServiceCIDRs)...)
	s.Config("service-node-port-range", cfg.Network.ServiceNodePortRange.String())
	s.Default("allow-privileged", "true") // CNI and storage pods need it
	s.Config("profiling", strconv.FormatBool(cfg.ProfilingEnabled()))
	// Connect to endpoints instead of Service addresses, which would require kube-proxy.
	s.Default("enable-aggregator-routing", "true")
	s.Default(egressArg, EgressFile(p))
	// Node names may not be resolvable.
	s.Default("kubelet-preferred-address-types", "InternalIP", "ExternalIP", "Hostname")
	if cfg.Profile == config.ProfileHardened {
		hardenedArgs(s, cfg, p)
	}
	flags.ApplyGates(s, gates)
	flags.Common(s)
	for name, r := range removed {
		s.Removed(name, r.Release, r.Replacement)
	}
	return s
}

func listenerArgs(s *arguments.Set, cfg config.Config, p config.Paths) {
	serving := pki.FilesOf(p, pki.APIServer)
	s.Owned("bind-address", loopbackOf(cfg.API).String(), "set api.bindAddress instead")
	s.Owned("secure-port", strconv.Itoa(int(cfg.API.HTTPSPort)), "set api.httpsPort instead")
	s.Owned("tls-cert-file", serving.Cert, "set api.tlsSANs for further names, or tls-sni-cert-key")
	s.Owned("tls-private-key-file", serving.Key, "set api.tlsSANs for further names, or tls-sni-cert-key")
	s.Default("tls-cipher-suites", cipherSuites...)
	s.Default("tls-min-version", "VersionTLS12")
	if cfg.API.AdvertiseAddress.IsValid() {
		s.Owned("advertise-address", cfg.API.AdvertiseAddress.String(), "set api.advertiseAddress instead")
	}
	const listener = "kelp has its own listener"
	for _, name := range []string{"cert-dir", "disable-http2-serving", "http2-max-streams-per-connection", "permit-address-sharing", "permit-port-sharing"} {
		s.Refused(name, listener)
	}
}

func datastoreArgs(s *arguments.Set, store Datastore) {
	s.Owned("storage-backend", "etcd3", datastore)
	s.Owned("etcd-servers", strings.Join(store.URLs, ","), datastore)
	for name, file := range map[string]string{"etcd-cafile": store.CAFile, "etcd-certfile": store.CertFile, "etcd-keyfile": store.KeyFile} {
		if file != "" {
			s.Owned(name, file, datastore)
		} else {
			s.Refused(name, datastore)
		}
	}
}

// identityArgs adds the arguments for authentication and authorization.
func identityArgs(s *arguments.Set, cfg config.Config, p config.Paths) {
	kubelet, aggregator := pki.FilesOf(p, pki.APIServerKubeletClient), pki.FilesOf(p, pki.Aggregator)
	private, public := pki.ServiceAccountFiles(p)
	issuer := "https://kubernetes.default.svc." + cfg.Network.ClusterDomain
	s.Owned("client-ca-file", pki.CAFiles(p, pki.ClientCA).Cert, ownCerts)
	s.Owned("kubelet-certificate-authority", pki.CAFiles(p, pki.KubeletCA).Cert, ownCerts)
	s.Owned("kubelet-client-certificate", kubelet.Cert, ownCerts)
	s.Owned("kubelet-client-key", kubelet.Key, ownCerts)
	s.Owned("proxy-client-cert-file", aggregator.Cert, ownCerts)
	s.Owned("proxy-client-key-file", aggregator.Key, ownCerts)
	s.Owned("requestheader-client-ca-file", pki.CAFiles(p, pki.RequestHeaderCA).Cert, ownCerts)
	s.Owned("requestheader-allowed-names", "system:auth-proxy", fixed)
	s.Owned("requestheader-extra-headers-prefix", "X-Remote-Extra-", fixed)
	s.Owned("requestheader-group-headers", "X-Remote-Group", fixed)
	s.Owned("requestheader-username-headers", "X-Remote-User", fixed)
	s.Owned("requestheader-uid-headers", "X-Remote-Uid", fixed)
	s.Owned("service-account-key-file", public, ownCerts)
	s.Owned("service-account-signing-key-file", private, ownCerts)
	s.Config("service-account-issuer", issuer)
	s.Config("api-audiences", issuer, "kelp")
	if !flags.HasArg(cfg.Args.APIServer, "authorization-config") {
		s.Default("authorization-mode", "Node", "RBAC")
	}
	// The file allows anonymous health checks, which the hardened profile does not.
	if cfg.Profile != config.ProfileHardened && !flags.HasArg(cfg.Args.APIServer, "authentication-config", "anonymous-auth", "oidc-") {
		s.Default(authenticationArg, AuthenticationFile(p))
	} else if !flags.HasArg(cfg.Args.APIServer, "authentication-config") {
		// oidc-… cannot be combined with the file, and the health endpoints
		// then need credentials like everything else.
		s.Default("anonymous-auth", "false")
	}
}

// loopbackOf returns the address at which this machine reaches the listener.
func loopbackOf(api config.API) netip.Addr {
	switch bind := api.BindAddress; {
	case !bind.IsValid() || bind == netip.IPv4Unspecified():
		return netip.AddrFrom4([4]byte{127, 0, 0, 1})
	case bind == netip.IPv6Unspecified():
		return netip.IPv6Loopback()
	default:
		return bind
	}
}
