package preflight

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/sockets"
)

// gatewayPort is a port of the Service of the gateway.
type gatewayPort struct {
	number   uint16
	protocol string // tcp or udp
}

// gatewayPorts are the ports in manifests/gateway.yaml. A node serves sites only if all are free.
var gatewayPorts = []gatewayPort{{80, "tcp"}, {443, "tcp"}, {443, "udp"}}

// gatewayProgram is the process of the gateway's pod. It has these ports if a patch has moved the pod
// to the network of the host.
const gatewayProgram = "kelp-gateway"

// String returns a text such as "port 80" or "UDP port 443".
func (p gatewayPort) String() string {
	if p.protocol == "udp" {
		return fmt.Sprintf("UDP port %d", p.number)
	}
	return fmt.Sprintf("port %d", p.number)
}

// takenPort is a port of the gateway on which a process of the host listens.
type takenPort struct {
	gatewayPort
	by Listener
}

// observeGatewayPorts returns the ports of the gateway that are in use. As in the service load balancer,
// loopback addresses do not count.
func observeGatewayPorts(proc string) []takenPort {
	var taken []takenPort
	for _, p := range gatewayPorts {
		open, _ := sockets.Listening(proc, p.protocol) // checkPorts reports the error
		for _, s := range open {
			if s.Address.Port() != p.number || s.Address.Addr().IsLoopback() {
				continue
			}
			listeners := []Listener{{Address: s.Address, Inode: s.Inode}}
			findOwners(proc, listeners)
			taken = append(taken, takenPort{p, listeners[0]})
			break
		}
	}
	return taken
}

// checkGatewayPorts returns a warning for each process that keeps this node from serving sites.
func checkGatewayPorts(cfg config.Config, taken []takenPort) []Finding {
	usesPortsOfNode := !cfg.Components.DisableAgent && !cfg.Disabled(names.Gateway) && !cfg.Disabled(names.ServiceLB)
	if !usesPortsOfNode {
		return nil
	}
	var owners []string
	portsOf := map[string][]string{} // by owner
	for _, t := range taken {
		if t.by.Command == gatewayProgram {
			continue
		}
		owner := t.by.owner()
		if !slices.Contains(owners, owner) {
			owners = append(owners, owner)
		}
		portsOf[owner] = append(portsOf[owner], t.String())
	}
	var found []Finding
	for _, owner := range owners {
		text := fmt.Sprintf("%s uses %s, so kelp's gateway cannot serve sites at the address of this node", owner, strings.Join(portsOf[owner], " and "))
		found = append(found, warning("gateway", text, "stop that program, or give it other ports; if you need no gateway, add gateway to components.disable"))
	}
	return found
}
