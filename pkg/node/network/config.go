package network

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/nodecache"
)

// Inputs are the network's settings that do not come from kelp's configuration.
type Inputs struct {
	// Nodes are the nodes of the cluster.
	Nodes *nodecache.Cache
	// Kubeconfig is the path of the kubelet's kubeconfig. The kubelet may read other Nodes only
	// when the cluster's roles have been applied.
	Kubeconfig string
	// NFTables is whether nft works. Otherwise iptables is used.
	NFTables bool
}

// Node contains the pod network of this node.
type Node struct {
	// PodCIDRs has one element per address family.
	PodCIDRs []netip.Prefix
	// MTU is the MTU of pods' interfaces in bytes.
	MTU int
	// Uplink is the interface for packets to other nodes, and UplinkMTU its MTU at the start.
	Uplink    string
	UplinkMTU int
}

// conflistName is the name of the CNI configuration. containerd uses the first file in the
// directory.
const conflistName = "10-kelp.conflist"

// networkName is the network's name in the CNI configuration.
const networkName = "kelp"

// Conflist returns the CNI configuration of this node.
func Conflist(cfg config.Config, in Inputs, node Node) ([]byte, error) {
	ranges := make([][]map[string]string, len(node.PodCIDRs))
	for i, c := range node.PodCIDRs {
		ranges[i] = []map[string]string{{"subnet": c.String()}}
	}
	rules := "iptables"
	if in.NFTables {
		rules = "nftables"
	}
	conf := map[string]any{
		"cniVersion": "1.0.0",
		"name":       networkName,
		"plugins": []any{
			map[string]any{
				"type":    "kelp-ptp",
				"mtu":     node.MTU,
				"history": addressHistory(cfg).File,
				"ipam": map[string]any{
					"type":    "host-local",
					"ranges":  ranges,
					"dataDir": ipamDir(cfg),
				},
				"capabilities": map[string]bool{"portMappings": true, "bandwidth": true},
				"optional": []any{
					portmap(cfg, rules),
					map[string]any{"type": "bandwidth", "capabilities": map[string]bool{"bandwidth": true}},
				},
			},
		},
	}
	return indent(conf, "CNI configuration")
}

// ipamDir returns the directory in which the CNI plugin host-local stores the addresses of pods. It
// is on a tmpfs, because no pod has an address after a reboot. The addressHistory is on the disk.
func ipamDir(cfg config.Config) string { return filepath.Join(cfg.Paths().RunDir, "cni") }

// keepaliveSeconds is the interval of WireGuard's keepalive. Without packets, routers and firewalls
// forget a node behind them after as little as 30 seconds, and other nodes cannot reach it.
const keepaliveSeconds = 25

// NetConf returns flannel's configuration.
func NetConf(cfg config.Config, in Inputs) ([]byte, error) {
	backend := map[string]any{"Type": string(cfg.Network.Backend)}
	if cfg.Network.Backend == config.BackendWireGuard {
		backend["Type"] = "wireguard" // flannel's name of the backend
		backend["PersistentKeepaliveInterval"] = keepaliveSeconds
	}
	conf := map[string]any{
		"EnableIPv4":     false,
		"EnableNFTables": in.NFTables,
		"Backend":        backend,
	}
	for _, c := range cfg.Network.ClusterCIDRs {
		if c.Addr().Is4() {
			conf["EnableIPv4"], conf["Network"] = true, c.Masked().String()
		} else {
			conf["EnableIPv6"], conf["IPv6Network"] = true, c.Masked().String()
		}
	}
	return indent(conf, "flannel configuration")
}

// overhead returns how many bytes the backend adds to a packet. flannel assumes IPv4 between nodes;
// with IPv6, VXLAN adds 20 bytes more.
func overhead(cfg config.Config) int {
	switch cfg.Network.Backend {
	case config.BackendWireGuard:
		return 80 // for both address families
	case config.BackendVXLAN:
		for _, c := range cfg.Network.ClusterCIDRs {
			if c.Addr().Is6() {
				return 70
			}
		}
		return 50
	}
	return 0
}

func indent(value any, what string) ([]byte, error) {
	data, err := json.MarshalIndent(value, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("encode %s: %w", what, err)
	}
	return append(data, '\n'), nil
}
