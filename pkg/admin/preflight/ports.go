package preflight

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/datastore/etcd"
)

// port is a TCP port that kelp listens on.
type port struct {
	number  uint16
	address netip.Addr // unspecified for all addresses
	use     string
	fix     string // how to change it
	node    bool   // only the components of the node part need it
}

var loopback = netip.MustParseAddr("127.0.0.1")

// configured returns the value of one of the flags in the arguments, which is a port or host:port,
// or the default.
func configured(number uint16, args []string, flags ...string) uint16 {
	for _, arg := range args {
		name, value, _ := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		for _, flag := range flags {
			if name != flag {
				continue
			}
			value = value[strings.LastIndexByte(value, ':')+1:]
			if n, err := strconv.ParseUint(value, 10, 16); err == nil {
				number = uint16(n)
			}
		}
	}
	return number
}

// nodePorts returns the ports of the kubelet and kube-proxy.
func nodePorts(cfg config.Config) []port {
	a := cfg.Args
	list := []port{
		{configured(10250, a.Kubelet, "port"), netip.IPv4Unspecified(), "kubelet", "set its port in args.kubelet", true},
		{configured(10248, a.Kubelet, "healthz-port"), loopback, "kubelet health", "set its healthz-port in args.kubelet", true},
	}
	if !cfg.KubeProxyEnabled() {
		return list // its replacement may use the same ports
	}
	return append(list,
		port{configured(10249, a.Proxy, "metrics-bind-address"), loopback, "kube-proxy metrics", "set its metrics-bind-address in args.proxy", true},
		port{configured(10256, a.Proxy, "healthz-bind-address"), loopback, "kube-proxy health", "set its healthz-bind-address in args.proxy", true})
}

// ports returns the ports that kelp will listen on. Port 0 is disabled.
func ports(cfg config.Config, role Role) []port {
	a := cfg.Args
	if role == Agent {
		balancer := port{config.LoadBalancerPort, loopback, "API load balancer", "", false}
		return append(nodePorts(cfg), balancer)
	}
	list := []port{
		{cfg.API.HTTPSPort, cfg.API.BindAddress, "API server", "set api.httpsPort", false},
		{configured(10257, a.ControllerManager, "secure-port"), loopback, "kube-controller-manager", "set its secure-port in args.controllerManager", false},
		{configured(10259, a.Scheduler, "secure-port"), loopback, "kube-scheduler", "set its secure-port in args.scheduler", false},
	}
	if datastore.Kind(cfg) == config.DatastoreEtcd {
		everywhere := netip.IPv4Unspecified()
		list = append(list, port{etcd.DefaultClientPort, everywhere, "etcd", "", false}, port{etcd.DefaultPeerPort, everywhere, "etcd", "", false},
			port{etcd.LoadBalancerPort, loopback, "etcd load balancer", "", false})
	}
	if !cfg.Components.DisableAgent {
		list = append(list, nodePorts(cfg)...)
	}
	return list
}

// Listener is a listening TCP socket.
type Listener struct {
	Address netip.AddrPort
	Inode   string
	PID     int    // 0 if the process is not visible
	Command string // name of the process
}

// conflicts reports whether the listener prevents kelp from using a port.
func (l Listener) conflicts(p port) bool {
	if l.Address.Port() != p.number {
		return false
	}
	theirs, ours := l.Address.Addr().Unmap(), p.address.Unmap()
	return !ours.IsValid() || ours.IsUnspecified() || theirs.IsUnspecified() || theirs == ours
}

// owner describes the process.
func (l Listener) owner() string {
	if l.PID == 0 {
		return "an unknown process"
	}
	return fmt.Sprintf("%s (process %d)", l.Command, l.PID)
}

// checkPorts returns a finding for each process that uses a port of kelp. holder is the running
// kelp process, whose ports do not count.
func checkPorts(ports []port, listeners []Listener, err error, holder int) []Finding {
	if err != nil {
		return []Finding{warning("ports", "cannot list the ports in use: "+err.Error(), "")}
	}
	var found []Finding
	used := map[string][]port{} // by process
	var owners []string
	for _, p := range ports {
		check := fmt.Sprintf("port %d", p.number)
		i := slices.IndexFunc(listeners, func(l Listener) bool { return l.conflicts(p) })
		switch {
		case p.number == 0:
		case i < 0:
			found = append(found, good(check, fmt.Sprintf("port %d (%s) is free", p.number, p.use)))
		case holder > 0 && listeners[i].PID == holder:
			found = append(found, good(check, fmt.Sprintf("port %d (%s) is used by the running kelp", p.number, p.use)))
		default:
			owner := listeners[i].owner()
			if used[owner] == nil {
				owners = append(owners, owner)
			}
			used[owner] = append(used[owner], p)
		}
	}
	for _, owner := range owners {
		finding := conflict(owner, used[owner])
		finding.OnlyNode = !slices.ContainsFunc(used[owner], func(p port) bool { return !p.node })
		found = append(found, finding)
	}
	return found
}

func conflict(owner string, ports []port) Finding {
	if len(ports) == 1 {
		p, fix := ports[0], "stop it"
		if p.fix != "" {
			fix += ", or " + p.fix
		}
		return failure(fmt.Sprintf("port %d", p.number), fmt.Sprintf("port %d (%s) is in use by %s", p.number, p.use, owner), fix)
	}
	names := make([]string, 0, len(ports))
	for _, p := range ports {
		names = append(names, fmt.Sprintf("%d (%s)", p.number, p.use))
	}
	return failure("ports", fmt.Sprintf("ports %s are in use by %s", strings.Join(names, ", "), owner), "stop it; it may be another Kubernetes distribution")
}
