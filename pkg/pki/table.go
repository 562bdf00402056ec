package pki

import (
	"net/netip"
	"slices"
	"time"

	"k8s.io/apiserver/pkg/authentication/user"

	"github.com/kelp-project/kelp/pkg/config"
)

const (
	day = 24 * time.Hour
	// caValidity is long because an expired CA cuts off every machine of the cluster.
	caValidity = 3650 * day
	// leafValidity is the same as in kubeadm.
	leafValidity = 365 * day
	// NodeValidity is the validity of a node's certificates. A node that was off for longer needs
	// a token to rejoin.
	NodeValidity = 30 * day
	// Backdate allows for other machines' clocks being up to an hour behind.
	Backdate = time.Hour
	// caBackdate allows for this machine's clock being ahead at its first start: a hardware clock
	// in local time is up to 14 hours ahead of UTC.
	caBackdate = 2 * day
)

// apiServerCN is the common name of the API servers' serving certificates.
const apiServerCN = "kube-apiserver"

// Usage is what a certificate may be used for.
type Usage string

// The usages. Peer is for etcd members, which are clients and servers.
const (
	CA      Usage = "CA"
	Client  Usage = "client"
	Serving Usage = "serving"
	Peer    Usage = "client and serving"
)

// Entry is one row of the table.
type Entry struct {
	Name     string
	Signer   string // the name of the CA that signs it; empty for a CA
	CN       string
	Groups   []string // the subject's organizations, which Kubernetes reads as groups
	Usage    Usage
	DNS      []string
	IPs      []netip.Addr
	Validity time.Duration
	Files    Files
	// Kubeconfig is the path of the kubeconfig with this certificate, empty for none.
	Kubeconfig string
	// Embed writes certificate and key into the kubeconfig, so that it can be copied to other
	// machines.
	Embed bool
	// Reload says how the new certificate takes effect after a renewal.
	Reload string
}

// The values of Entry.Reload. They follow from the sources of the pinned upstream versions.
const (
	reloadCA         = "not renewed automatically: run kelp certificate rotate-ca"
	reloadMinute     = "reloaded within a minute"           // upstream's dynamic serving certificate
	reloadClient     = "reloaded within five minutes"       // client-go
	reloadHandshake  = "reloaded at the next TLS handshake" // the API listener and etcd
	reloadFile       = "reloaded when the file changes"     // the kubelet and the API server
	reloadKubeconfig = "written to the kubeconfig; replace copies of it yourself"
)

// Table returns every certificate of a server with this configuration.
func Table(cfg config.Config) []Entry {
	p := cfg.Paths()
	var table []Entry
	for _, name := range CANames {
		table = append(table, Entry{Name: name, CN: "kelp-" + name, Usage: CA, Validity: caValidity, Files: CAFiles(p, name), Reload: reloadCA})
	}
	loopback := []netip.Addr{netip.MustParseAddr("127.0.0.1"), netip.IPv6Loopback()}
	local := []string{"localhost"}
	node := append(slices.Clone(local), cfg.Node.Name)
	leaves := []Entry{
		{Name: APIServer, Usage: Serving, CN: apiServerCN, DNS: apiNames(cfg), IPs: apiAddresses(cfg, loopback), Reload: reloadHandshake},
		{Name: APIServerKubeletClient, Usage: Client, CN: kubeletClientUser, Groups: []string{"kelp:kubelet-client"}, Reload: reloadClient},
		{Name: Aggregator, Usage: Client, CN: aggregatorUser, Reload: reloadFile},
		{Name: Admin, Usage: Client, CN: AdminUser, Groups: []string{"system:masters"}, Embed: true, Reload: reloadKubeconfig},
		{Name: Kelp, Usage: Client, CN: kelpUser, Groups: []string{"system:masters"}, Reload: reloadClient},
		{Name: ControllerManager, Usage: Client, CN: user.KubeControllerManager, Reload: reloadClient},
		{Name: ControllerManagerServing, Usage: Serving, CN: "kube-controller-manager", DNS: local, IPs: loopback, Reload: reloadMinute},
		{Name: Scheduler, Usage: Client, CN: user.KubeScheduler, Reload: reloadClient},
		{Name: SchedulerServing, Usage: Serving, CN: "kube-scheduler", DNS: local, IPs: loopback, Reload: reloadMinute},
		{Name: EtcdServer, Usage: Serving, CN: "etcd-server", DNS: node, IPs: nodeAddresses(cfg, loopback), Reload: reloadHandshake},
		{Name: EtcdPeer, Usage: Peer, CN: "etcd-peer", DNS: node, IPs: nodeAddresses(cfg, loopback), Reload: reloadHandshake},
		{Name: EtcdClient, Usage: Client, CN: "etcd-client", Reload: reloadHandshake},
		{Name: Kubelet, Usage: Client, CN: "system:node:" + cfg.Node.Name, Groups: []string{"system:nodes"}, Reload: reloadClient},
		{Name: KubeletServing, Usage: Serving, CN: "system:node:" + cfg.Node.Name, Groups: []string{"system:nodes"}, DNS: node, IPs: nodeAddresses(cfg, loopback), Reload: reloadFile},
	}
	withKubeconfig := []string{Admin, Kelp, ControllerManager, Scheduler, Kubelet}
	for _, e := range leaves {
		e.Signer, e.Files, e.Validity = signerOf(e.Name), FilesOf(p, e.Name), leafValidity
		if slices.Contains(nodeLeaves, e.Name) {
			e.Validity = NodeValidity
		}
		if slices.Contains(withKubeconfig, e.Name) {
			e.Kubeconfig = KubeconfigOf(p, e.Name)
		}
		if e.Name == Admin {
			e.Kubeconfig = cfg.Kubeconfig.Path
		}
		table = append(table, e)
	}
	return table
}

// APINames returns the host names and addresses in the API server's certificate, without those of
// loopback.
func APINames(cfg config.Config) []string {
	return append(apiNames(cfg), config.Texts(apiAddresses(cfg, nil))...)
}

// apiNames returns the host names in the API server's certificate.
func apiNames(cfg config.Config) []string {
	names := []string{
		"kubernetes", "kubernetes.default", "kubernetes.default.svc",
		"kubernetes.default.svc." + cfg.Network.ClusterDomain, "localhost", cfg.Node.Name,
	}
	for _, san := range cfg.API.TLSSANs {
		if _, err := netip.ParseAddr(san); err != nil {
			names = append(names, san)
		}
	}
	return unique(names)
}

// apiAddresses returns the IP addresses in the API server's certificate.
func apiAddresses(cfg config.Config, loopback []netip.Addr) []netip.Addr {
	addresses := nodeAddresses(cfg, loopback)
	for _, r := range cfg.Network.ServiceCIDRs {
		addresses = append(addresses, r.Masked().Addr().Next())
	}
	if cfg.API.AdvertiseAddress.IsValid() {
		addresses = append(addresses, cfg.API.AdvertiseAddress)
	}
	if cfg.API.VirtualAddress.IsValid() {
		addresses = append(addresses, cfg.API.VirtualAddress)
	}
	if b := cfg.API.BindAddress; b.IsValid() && !b.IsUnspecified() {
		addresses = append(addresses, b)
	}
	for _, san := range cfg.API.TLSSANs {
		if a, err := netip.ParseAddr(san); err == nil {
			addresses = append(addresses, a)
		}
	}
	return unique(addresses)
}

func nodeAddresses(cfg config.Config, loopback []netip.Addr) []netip.Addr {
	return unique(slices.Concat(loopback, cfg.Node.IPs, cfg.Node.ExternalIPs))
}

func unique[T comparable](values []T) []T {
	var kept []T
	for _, v := range values {
		if !slices.Contains(kept, v) {
			kept = append(kept, v)
		}
	}
	return kept
}
