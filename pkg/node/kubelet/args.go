package kubelet

import (
	"io"
	"path/filepath"
	"strings"

	"github.com/spf13/pflag"
	cliflag "k8s.io/component-base/cli/flag"
	"k8s.io/kubernetes/cmd/kubelet/app/options"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/arguments"
)

// Args returns the kubelet's flags, with the user's arguments merged into them.
func Args(cfg config.Config, in Inputs) (*arguments.Set, error) {
	p := cfg.Paths()
	s := arguments.NewSet("kubelet")
	s.Owned("config", p.KubeletConfig, "add a drop-in to kubelet.configDir instead")
	s.Owned("config-dir", cfg.Kubelet.ConfigDir, "set kubelet.configDir instead")
	s.Owned("hostname-override", cfg.Node.Name, "set node.name instead")
	s.Owned("kubeconfig", in.Kubeconfig, "it contains the node's certificate")
	s.Owned("node-ip", strings.Join(config.Texts(cfg.Node.IPs), ","), "set node.ips instead")
	s.Owned("root-dir", p.KubeletRoot, "CSI drivers expect this path; mount a larger disk there")
	s.Config("cert-dir", filepath.Join(p.KubeletRoot, "pki"))
	if cfg.Node.ProviderID != "" {
		s.Config("provider-id", cfg.Node.ProviderID)
	}
	if labels := cfg.Node.KubeletLabels(); len(labels) > 0 {
		s.Append("node-labels", labels...)
	}
	if len(cfg.Node.Taints) > 0 {
		s.Append("register-with-taints", cfg.Node.Taints...)
	}
	for name, r := range removedFlags {
		s.Removed(name, r.release, r.replacement)
	}
	s.Refused("bootstrap-kubeconfig", "kelp issues the certificate before the kubelet starts")
	s.Refused("rotate-certificates", renewalAdvice)
	s.Refused("runonce", "the kubelet would exit, and kelp with it")
	for _, name := range []string{"client-ca-file", "tls-cert-file", "tls-private-key-file"} {
		s.Refused(name, certificateAdvice)
	}
	for _, name := range []string{"container-runtime-endpoint", "image-service-endpoint"} {
		s.Refused(name, runtimeAdvice)
	}
	s.Refused("cgroup-driver", cgroupAdvice)
	for _, name := range []string{"v", "vmodule", "logging-format"} {
		s.Refused(name, logAdvice)
	}
	fs := flagSet(options.NewKubeletFlags(), nil)
	fs.VisitAll(func(f *pflag.Flag) { s.Suggest(f.Name) })
	return s, s.Merge(cfg.Args.Kubelet, func(name string) bool { return fs.Lookup(name) != nil })
}

// flagSet returns the kubelet's flags, bound to flags and to the configuration in server, which may
// be nil.
func flagSet(flags *options.KubeletFlags, server *options.KubeletServer) *pflag.FlagSet {
	fs := pflag.NewFlagSet("kubelet", pflag.ContinueOnError)
	fs.SetNormalizeFunc(cliflag.WordSepNormalizeFunc)
	// Every flag that is also in the configuration is deprecated, with a warning.
	fs.SetOutput(io.Discard)
	fs.Usage = func() {}
	if server == nil {
		server = &options.KubeletServer{}
	}
	flags.AddFlags(fs)
	options.AddKubeletConfigFlags(fs, &server.KubeletConfiguration)
	return fs
}

// removedFlags are flags of old releases that users may still have in their files.
var removedFlags = map[string]struct{ release, replacement string }{
	"allow-privileged":          {"v1.15", "use pod security admission"},
	"cadvisor-port":             {"v1.12", "read /metrics/cadvisor on the kubelet's port"},
	"cni-bin-dir":               {"v1.24", "install plugins in /opt/cni/bin"},
	"cni-conf-dir":              {"v1.24", "use --network=none and /etc/cni/net.d"},
	"container-runtime":         {"v1.27", "only remote is supported"},
	"containerd":                {"v1.37", "set containerd.endpoint"},
	"docker-endpoint":           {"v1.24", "the kubelet no longer supports Docker"},
	"dynamic-config-dir":        {"v1.24", "add a drop-in to kubelet.configDir"},
	"network-plugin":            {"v1.24", "containerd runs the CNI plugins"},
	"pod-infra-container-image": {"v1.35", "the pause image is embedded"},
}
