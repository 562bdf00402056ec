package membership

import (
	"net"
	"net/netip"
	"net/url"
	"slices"

	"github.com/kelp-project/kelp/pkg/config"
)

// privateRanges are the private ranges of RFC 1918 and RFC 4193.
var privateRanges = []string{"10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "fc00::/7"}

// Hosts returns the hosts inside the cluster, in the format of NO_PROXY: the domains of Services,
// the ranges of pods and Services, this machine, the known servers and the datastore. If this
// machine has a private address, other machines that join have one, too. The configuration must be
// complete.
func (c Cluster) Hosts(cfg config.Config) []string {
	hosts := []string{".svc", "." + cfg.Network.ClusterDomain}
	hosts = append(hosts, config.Texts(slices.Concat(cfg.Network.ClusterCIDRs, cfg.Network.ServiceCIDRs))...)
	if slices.ContainsFunc(cfg.Node.IPs, netip.Addr.IsPrivate) {
		hosts = append(hosts, privateRanges...)
	}
	addresses := slices.Concat(cfg.Node.IPs, cfg.Node.ExternalIPs, []netip.Addr{cfg.API.BindAddress, cfg.API.AdvertiseAddress})
	for _, s := range c.Servers {
		addresses = append(addresses, s.Address)
	}
	for _, a := range addresses {
		if a.IsValid() && !a.IsUnspecified() {
			hosts = append(hosts, a.String())
		}
	}
	if server, err := config.ServerAddress(cfg.Server); cfg.Server != "" && err == nil {
		if host, _, err := net.SplitHostPort(server); err == nil {
			hosts = append(hosts, host)
		}
	}
	if cfg.Datastore.ExternalEtcd() {
		for _, text := range cfg.Datastore.EtcdURLs() {
			if u, err := url.Parse(text); err == nil {
				hosts = append(hosts, u.Hostname())
			}
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}
