package network

import (
	"github.com/kelp-project/kelp/pkg/config"
)

// portmapPlugin is the configuration of the CNI plugin for host ports.
type portmapPlugin struct {
	Backend      string          `json:"backend"`
	Capabilities map[string]bool `json:"capabilities"`
	ConditionsV4 []string        `json:"conditionsV4,omitempty"`
	ConditionsV6 []string        `json:"conditionsV6,omitempty"`
	Type         string          `json:"type"`
}

// portmap returns the plugin for a backend. Host ports apply to all addresses of a node except
// those of Services: a pod would get the connections to a floating address while its node has it.
// Nodes without nftables have none.
func portmap(cfg config.Config, backend string) portmapPlugin {
	p := portmapPlugin{Type: "portmap", Backend: backend, Capabilities: map[string]bool{"portMappings": true}}
	if backend != "nftables" {
		return p
	}
	for _, r := range cfg.Network.LoadBalancerAddresses {
		if r.Addr().Is4() {
			p.ConditionsV4 = append(p.ConditionsV4, "ip daddr != "+r.String())
		} else {
			p.ConditionsV6 = append(p.ConditionsV6, "ip6 daddr != "+r.String())
		}
	}
	return p
}
