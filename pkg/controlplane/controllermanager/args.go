package controllermanager

import (
	"net/netip"
	"strconv"
	"strings"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/controlplane/internal/flags"
	"github.com/kelp-project/kelp/pkg/internal/arguments"
	"github.com/kelp-project/kelp/pkg/pki"
)

var identity = flags.Identity{Client: pki.ControllerManager, Serving: pki.ControllerManagerServing, Port: 10257}

// Args returns kelp's arguments for kube-controller-manager.
func Args(cfg config.Config, p config.Paths) *arguments.Set {
	s := arguments.NewSet("kube-controller-manager")
	flags.ClientArgs(s, cfg, p, identity)
	private, _ := pki.ServiceAccountFiles(p)
	client, kubelet := pki.SigningFiles(p, pki.ClientCA), pki.SigningFiles(p, pki.KubeletCA)
	const own = "kelp manages the CAs, see kelp certificate"
	for signer, ca := range map[string]pki.Files{
		"kube-apiserver-client": client, "kubelet-client": client, "kubelet-serving": kubelet,
	} {
		s.Owned("cluster-signing-"+signer+"-cert-file", ca.Cert, own)
		s.Owned("cluster-signing-"+signer+"-key-file", ca.Key, own)
	}
	for _, name := range []string{
		"cluster-signing-cert-file", "cluster-signing-key-file",
		"cluster-signing-legacy-unknown-cert-file", "cluster-signing-legacy-unknown-key-file", // this signer is no longer used
	} {
		s.Refused(name, own)
	}
	s.Owned("root-ca-file", pki.CAFiles(p, pki.ServerCA).Cert, own)
	s.Owned("service-account-private-key-file", private, own)
	if cfg.Network.Backend == config.BackendNone {
		s.Default("allocate-node-cidrs", "true") // many other CNI plugins use it, too
	} else {
		s.Owned("allocate-node-cidrs", "true", "set network.backend to none to use another CNI plugin")
	}
	for _, prefix := range cfg.Network.ClusterCIDRs {
		if key, bits, change := nodeMask(prefix); change {
			s.Config(key, strconv.Itoa(bits))
		}
	}
	s.Owned("cluster-cidr", strings.Join(config.Texts(cfg.Network.ClusterCIDRs), ","), "set network.clusterCIDRs instead")
	s.Owned("service-cluster-ip-range", strings.Join(config.Texts(cfg.Network.ServiceCIDRs), ","), "set network.serviceCIDRs instead")
	s.Owned("use-service-account-credentials", "true", "each controller has its own service account")
	s.Default("configure-cloud-routes", "false")
	// With upstream's limits of 20 and 30, the 40 controllers need 5 s at the start to create their
	// clients. API priority and fairness protects the API server anyway.
	s.Default("kube-api-qps", "200")
	s.Default("kube-api-burst", "400")
	s.Append("controllers", "*", "tokencleaner")
	if UsesNodeIPAM(cfg) {
		s.Append("controllers", "-node-ipam-controller")
	}
	s.Default("terminated-pod-gc-threshold", "1000") // upstream keeps 12500 pods, each with its logs and files
	if cfg.Profile == config.ProfileHardened {
		s.Profile("terminated-pod-gc-threshold", "100")
	}
	for name, r := range removed {
		s.Removed(name, r.Release, r.Replacement)
	}
	return s
}

// nodeMask returns the argument for the size of a node's pod CIDR, and whether it differs from
// upstream's default. Upstream exits if the cluster CIDR is smaller than that, or more than 16 bits
// larger.
func nodeMask(prefix netip.Prefix) (key string, bits int, change bool) {
	key, usual := "node-cidr-mask-size-ipv4", 24
	if prefix.Addr().Is6() {
		key, usual = "node-cidr-mask-size-ipv6", 64
	}
	bits = min(max(usual, prefix.Bits()), prefix.Bits()+16)
	return key, bits, bits != usual
}
