package config

import (
	"cmp"
	"errors"
	"net/netip"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// Complete sets the defaults that depend on the machine: the name and addresses of the node, the
// bind and advertise addresses, and the DNS addresses. With an error, it returns what it could
// complete. A registered node keeps its name when the host is renamed: its pods and volumes belong
// to that name.
func (c Config) Complete(h Host) (Config, error) {
	c.Node.Name = cmp.Or(c.Node.Name, h.Node, h.Name)
	c.Node.Name = strings.ToLower(strings.TrimSpace(c.Node.Name))
	if c.Node.Name == "" {
		return c, errors.New("node.name: this machine has no host name; set one with hostnamectl, or set --node-name")
	}
	if c.Datastore.Kind == DatastoreAuto && c.Datastore.Endpoint != "" {
		c.Datastore.Kind = DatastoreExternal
	}
	c.Network.ClusterDNS = c.clusterDNS()
	var err error
	if len(c.Node.IPs) == 0 {
		c.Node.IPs, err = c.nodeIPs(h)
	}
	if !c.API.BindAddress.IsValid() {
		c.API.BindAddress = netip.IPv4Unspecified()
		if slices.ContainsFunc(c.Node.IPs, netip.Addr.Is6) {
			c.API.BindAddress = netip.IPv6Unspecified() // accepts IPv4, too
		}
	}
	if !c.API.AdvertiseAddress.IsValid() {
		switch bind := c.API.BindAddress; {
		case !bind.IsUnspecified() && !bind.IsLoopback():
			c.API.AdvertiseAddress = bind
		case len(c.Node.IPs) > 0:
			c.API.AdvertiseAddress = c.Node.IPs[0]
		}
	}
	if h.Node != "" && c.Node.Name != h.Node {
		err = hint.New("node.name: cannot rename node "+h.Node+" to "+c.Node.Name,
			"remove the setting, or set it to "+h.Node+"; to get another name, the machine has to leave the cluster and join again")
	}
	return c, err
}

// clusterDNS returns the DNS addresses: the tenth of each service CIDR by default.
func (c Config) clusterDNS() []netip.Addr {
	if len(c.Network.ClusterDNS) > 0 {
		return c.Network.ClusterDNS
	}
	var dns []netip.Addr
	for _, p := range c.Network.ServiceCIDRs {
		a := p.Addr()
		for range 10 {
			a = a.Next()
		}
		if p.Contains(a) { // else reported by Validate
			dns = append(dns, a)
		}
	}
	return dns
}
