package proxy

import (
	"io"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
	cliflag "k8s.io/component-base/cli/flag"
	"k8s.io/kubernetes/cmd/kube-proxy/app"
	"k8s.io/kubernetes/pkg/cluster/ports"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/arguments"
)

// Inputs are kube-proxy's settings that do not come from kelp's configuration.
type Inputs struct {
	// Kubeconfig is the path of the kubelet's kubeconfig. The kubelet may read EndpointSlices
	// only when the cluster's roles have been applied.
	Kubeconfig string
	// NFTables is whether nft works. Otherwise iptables is used.
	NFTables bool
	// ConntrackLimits is whether the number of tracked connections can be set.
	ConntrackLimits bool
	// ConntrackTimeouts is whether the timeouts of tracked connections can be set.
	ConntrackTimeouts bool
	// OOMScoreAdj is the process's score if it cannot be lowered, otherwise nil.
	OOMScoreAdj *int32
	// Avoided are the nodes whose endpoints get no new connections, or nil.
	Avoided AvoidedNodes
	// InPodCIDR must be set together with Avoided.
	InPodCIDR InPodCIDR
	// HostError is why kube-proxy cannot run on this host, or nil.
	HostError error
}

// Args returns kube-proxy's flags, with the user's arguments merged into them.
func Args(cfg config.Config, in Inputs) (*arguments.Set, error) {
	s := arguments.NewSet("kube-proxy")
	s.Owned("kubeconfig", in.Kubeconfig, "it contains the node's certificate")
	s.Owned("hostname-override", cfg.Node.Name, "set node.name instead")
	mode := "iptables"
	if in.NFTables {
		mode = "nftables"
	}
	s.Config("proxy-mode", mode)
	s.Config("cluster-cidr", strings.Join(config.Texts(cfg.Network.ClusterCIDRs), ","))
	s.Config("detect-local-mode", "ClusterCIDR")
	s.Default("healthz-bind-address", "127.0.0.1:10256")
	s.Default("metrics-bind-address", "127.0.0.1:10249")
	s.Default("nodeport-addresses", "all")
	if !in.NFTables {
		// It would set route_localnet, with which neighbors can reach the loopback addresses.
		s.Default("iptables-localhost-nodeports", "false")
	}
	s.Config("profiling", strconv.FormatBool(cfg.ProfilingEnabled()))
	// 0 does not change the kernel's value.
	if !in.ConntrackLimits {
		s.Config("conntrack-max-per-core", "0")
		s.Config("conntrack-min", "0")
	}
	if !in.ConntrackTimeouts {
		s.Config("conntrack-tcp-timeout-established", "0")
		s.Config("conntrack-tcp-timeout-close-wait", "0")
	}
	if in.OOMScoreAdj != nil {
		s.Config("oom-score-adj", strconv.Itoa(int(*in.OOMScoreAdj)))
	}
	s.Refused("config", "set single arguments; kube-proxy ignores them if it has a file")
	for _, name := range []string{"write-config-to", "cleanup", "init-only"} {
		s.Refused(name, "kube-proxy would exit, and kelp with it")
	}
	for _, name := range []string{"v", "vmodule", "logging-format"} {
		s.Refused(name, "set log.level and log.format")
	}
	fs := flagSet(app.NewOptions())
	fs.VisitAll(func(f *pflag.Flag) { s.Suggest(f.Name) })
	return s, s.Merge(withPorts(cfg.Args.Proxy), func(name string) bool { return fs.Lookup(name) != nil })
}

// withPorts adds the default ports to bind addresses without one. kube-proxy does that only after the
// point at which kelp validates its arguments.
func withPorts(args []string) []string {
	args = slices.Clone(args)
	for i, arg := range args {
		name, value, _ := strings.Cut(arg, "=")
		port := map[string]uint16{"healthz-bind-address": ports.ProxyHealthzPort, "metrics-bind-address": ports.ProxyStatusPort}[strings.TrimPrefix(name, "--")]
		if a, err := netip.ParseAddr(value); err == nil && port != 0 {
			args[i] = name + "=" + netip.AddrPortFrom(a, port).String()
		}
	}
	return args
}

func flagSet(o *app.Options) *pflag.FlagSet {
	fs := pflag.NewFlagSet("kube-proxy", pflag.ContinueOnError)
	fs.SetNormalizeFunc(cliflag.WordSepNormalizeFunc)
	fs.SetOutput(io.Discard)
	fs.Usage = func() {}
	o.AddFlags(fs)
	return fs
}
