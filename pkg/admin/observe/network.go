package observe

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/internal/reach"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/node/paths"
)

const (
	// dialTimeout limits a request to another node.
	dialTimeout = reach.Timeout
	// MaxNodes limits the number of nodes that are tested.
	MaxNodes = 30
)

// resolveClusterName resolves a name through the Service of the cluster DNS, like a pod does. The resolver
// is nil unless that has worked.
func resolveClusterName(ctx context.Context, cfg config.Config) (DNS, *net.Resolver) {
	if cfg.Components.DisableAgent || cfg.Disabled("coredns") || len(cfg.Network.ClusterDNS) == 0 {
		return DNS{}, nil // Services work only on nodes
	}
	if deadline, limited := ctx.Deadline(); limited && time.Until(deadline) < dialTimeout {
		return DNS{}, nil // an error would only mean that the API server was slow
	}
	server := cfg.Network.ClusterDNS[0]
	d := DNS{Server: server.String(), Name: "kubernetes.default.svc." + cfg.Network.ClusterDomain}
	resolver := &net.Resolver{PreferGo: true, StrictErrors: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, network, net.JoinHostPort(server.String(), "53"))
	}}
	// kube-proxy rejects packets to a Service until it knows an endpoint, which may be a moment
	// after the pod is ready.
	if err := poll.Until(ctx, 2*dialTimeout, func(ctx context.Context) error {
		start := time.Now()
		_, err := resolver.LookupNetIP(ctx, "ip", d.Name+".")
		d.Latency = time.Since(start)
		return err
	}); err != nil {
		d.Err = err.Error()
		return d, nil
	}
	return d, resolver
}

// observeDNS also tries names outside the cluster.
func observeDNS(ctx context.Context, cfg config.Config) DNS {
	d, resolver := resolveClusterName(ctx, cfg)
	if resolver == nil {
		return d
	}
	ofPods, _ := os.ReadFile(filepath.Join(cfg.Paths().RunDir, "resolv.conf")) // missing until the kubelet starts
	own, err := net.InterfaceAddrs()
	if servers := upstreamsOf(string(ofPods), own); err == nil && len(servers) > 0 && lookupRoot(ctx, resolver) != nil && allSilent(ctx, servers) {
		d.Silent = servers
		return d
	}
	d.OutsideErr = compareOutsideDNS(ctx, net.DefaultResolver, resolver)
	d.Wildcard = findWildcard(ctx, string(ofPods), resolver.LookupNetIP)
	return d
}

// observeConnections connects to the other nodes, at their own addresses and through the pod
// network.
func observeConnections(ctx context.Context, cfg config.Config, nodes []corev1.Node) []Connection {
	var found []Connection
	tested := 0
	for i := range nodes {
		n := &nodes[i]
		if n.Name == cfg.Node.Name || tested == MaxNodes {
			continue
		}
		tested++
		if ip := objects.InternalIP(n); ip != "" {
			found = append(found, Connection{Node: n.Name, Address: kubeletAddress(ip)})
		}
		if ip := podNetworkIP(cfg, n); ip != "" {
			found = append(found, Connection{Node: n.Name, Address: kubeletAddress(ip), PodNetwork: true})
		}
	}
	found = dialAll(ctx, found)
	slices.SortFunc(found, func(a, b Connection) int {
		return cmp.Or(strings.Compare(a.Node, b.Node), strings.Compare(a.Address, b.Address))
	})
	return found
}

func kubeletAddress(ip string) string {
	return net.JoinHostPort(ip, strconv.Itoa(nodefacts.KubeletPort))
}

// podNetworkIP returns the address of a node's flannel interface, which is the first of its pod
// CIDR. The backend host-gw has no such interface.
func podNetworkIP(cfg config.Config, n *corev1.Node) string {
	hasTunnel := cfg.Network.Backend == config.BackendVXLAN || cfg.Network.Backend == config.BackendWireGuard
	if cfg.Components.DisableAgent || !hasTunnel || !nodefacts.Ready(n) {
		return ""
	}
	if cidr, err := netip.ParsePrefix(n.Spec.PodCIDR); err == nil {
		return cidr.Addr().String()
	}
	return ""
}

// dialAll returns the connections with the results of trying them.
func dialAll(ctx context.Context, wanted []Connection) (tried []Connection) {
	dial := func(ctx context.Context, c Connection) (struct{}, error) {
		return struct{}{}, reach.Dial(ctx, c.Address)
	}
	for _, a := range fanout.Ask(ctx, wanted, 0, dial) {
		c := a.Machine
		c.Silent = errors.Is(a.Err, reach.ErrSilent)
		if a.Err != nil && !c.Silent {
			c.Err = a.Err.Error()
		}
		tried = append(tried, c)
	}
	return tried
}

// Responds reports whether a process responds at the address.
func (c Connection) Responds() bool { return c.Err == "" && !c.Silent }

// Failure describes why it does not.
func (c Connection) Failure() string {
	if c.Silent {
		return c.Node + " accepts connections, but does not respond"
	}
	return c.Node + ": " + c.Err
}

// observeServers connects to the API of the other servers that this machine knows.
func observeServers(ctx context.Context, cfg config.Config) []Connection {
	cluster, _, _ := membership.Read(cfg.Paths()) // if it is damaged, the servers are unknown
	found := make([]Connection, len(cluster.Servers))
	for i, s := range cluster.Servers {
		found[i] = Connection{Node: s.Name, Address: s.API}
	}
	return dialAll(ctx, found)
}

// observeTunnels requests /healthz of each ready kubelet through the API server, and returns the
// errors by node.
func observeTunnels(ctx context.Context, client objects.Client, nodes []corev1.Node) map[string]string {
	var ready []string
	for i := range nodes[:min(len(nodes), MaxNodes)] {
		if nodefacts.Ready(&nodes[i]) {
			ready = append(ready, nodes[i].Name)
		}
	}
	ask := func(ctx context.Context, node string) ([]byte, error) {
		return client.Kube.CoreV1().RESTClient().Get().Resource("nodes").Name(node).SubResource("proxy").Suffix("healthz").MaxRetries(0).DoRaw(ctx)
	}
	start := time.Now()
	answers := fanout.Ask(ctx, ready, 2*dialTimeout, ask)
	hadNoTime := ctx.Err() != nil && time.Since(start) < dialTimeout // an error would only mean that the API server was slow
	errs := map[string]string{}
	for _, a := range answers {
		switch {
		case a.Err == nil:
			errs[a.Machine] = ""
		case !hadNoTime:
			errs[a.Machine] = a.Err.Error()
		}
	}
	return errs
}

// DNSPort is the port of DNS servers.
const DNSPort = 53

// observePaths returns a new report of kelp, or nil if it gives none in time.
func observePaths(ctx context.Context, cfg config.Config) *paths.Report {
	report, err := paths.Ask(ctx, cfg.Paths().StatusSocket)
	if err != nil {
		return nil
	}
	return &report
}

// Refused reports whether an error says that the machine is up, and nothing listens on the port.
func Refused(err string) bool { return strings.Contains(err, "refused") }

// HostOf returns the host of an address with a port.
func HostOf(address string) string {
	if i := strings.LastIndexByte(address, ':'); i > 0 {
		return strings.Trim(address[:i], "[]")
	}
	return address
}

// PortOf returns the port of an address.
func PortOf(address string) string { return address[strings.LastIndexByte(address, ':')+1:] }

// respondingNodes omits the nodes that are known to be down, for which a probe would only wait.
func respondingNodes(e Evidence) (list []corev1.Node) {
	for i := range e.Cluster.Nodes {
		if n := &e.Cluster.Nodes[i]; nodefacts.Ready(n) && !IsDown(e, n) {
			list = append(list, *n)
		}
	}
	return list
}
