package preflight

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/pki"
)

// Interfaces are the names of the network interfaces of the machine, and its addresses.
type Interfaces struct {
	Names     []string
	Addresses []netip.Addr
	Host      config.Host
}

func observeInterfaces(paths config.Paths) (Interfaces, error) {
	host, err := pki.DetectHost(paths)
	found := Interfaces{Host: host}
	if err != nil {
		return found, err
	}
	list, err := net.Interfaces()
	if err != nil {
		return found, fmt.Errorf("list network interfaces: %w", err)
	}
	for _, i := range list {
		found.Names = append(found.Names, i.Name)
	}
	found.Addresses, err = config.HostAddresses()
	return found, err
}

// checkInterfaces reports addresses and interfaces in the configuration that this machine does not
// have. A machine that belongs to a cluster may get them later, so they do not prevent its start.
func checkInterfaces(cfg config.Config, have Interfaces, err error) []Finding {
	const check = "addresses"
	if err != nil {
		return []Finding{warning(check, err.Error(), "")}
	}
	var found []Finding
	add := func(text, fix string) {
		f := failure(check, text, fix)
		f.OnlyNode = true
		found = append(found, f)
	}
	// Without its setting, a node would move to another network, which can be a public one.
	addMissing := func(text, fix string) {
		if have.Host.Node != "" {
			fix = "start the VPN or the network that provides it; correct the setting only if it is wrong"
		}
		add(text, fix)
	}
	for _, a := range cfg.Node.IPs {
		if !slices.Contains(have.Addresses, a) {
			addMissing(fmt.Sprintf("node.ips: %s is not an address of this machine", a), "set an address of this machine, or remove node.ips")
		}
	}
	if a := cfg.API.BindAddress; a.IsValid() && !a.IsUnspecified() && !slices.Contains(have.Addresses, a) {
		addMissing(fmt.Sprintf("api.bindAddress: %s is not an address of this machine", a), "set an address of this machine, or remove api.bindAddress")
	}
	if name := cfg.Network.Interface; name != "" && !slices.Contains(have.Names, name) {
		addMissing(fmt.Sprintf("network.interface: this machine has no interface %s", name), "set one that ip link lists, or remove network.interface")
	}
	for _, a := range cfg.Node.IPs {
		// Routers can lead to an address of a loopback or dummy interface through any other one.
		on, name := have.Host.InterfaceOf(a), cfg.Network.Interface
		if on != "" && on != name && slices.Contains(have.Names, name) && on != "lo" && !strings.HasPrefix(on, "dummy") {
			add(fmt.Sprintf("node.ips: %s is an address of %s, but network.interface is %s", a, on, name), "remove one of the two settings; for a public address, use node.externalIPs")
		}
	}
	if len(found) == 0 {
		found = append(found, good(check, "this machine has the configured addresses"))
	}
	return found
}
