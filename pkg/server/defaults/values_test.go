package defaults

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"strings"

	srvconfig "github.com/containerd/containerd/v2/cmd/containerd/server/config"
	containerddefaults "github.com/containerd/containerd/v2/defaults"
	"github.com/containerd/containerd/v2/pkg/timeout"
	"github.com/containerd/plugin"
	"github.com/containerd/plugin/registry"
	"github.com/pelletier/go-toml/v2"
	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	cliflag "k8s.io/component-base/cli/flag"
	kubeletv1beta1 "k8s.io/kubelet/config/v1beta1"
	apioptions "k8s.io/kubernetes/cmd/kube-apiserver/app/options"
	manageroptions "k8s.io/kubernetes/cmd/kube-controller-manager/app/options"
	proxyapp "k8s.io/kubernetes/cmd/kube-proxy/app"
	scheduleroptions "k8s.io/kubernetes/cmd/kube-scheduler/app/options"
	kubeletoptions "k8s.io/kubernetes/cmd/kubelet/app/options"
	kubeletdefaults "k8s.io/kubernetes/pkg/kubelet/apis/config/v1beta1"
	"k8s.io/kubernetes/pkg/kubelet/eviction"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/controlplane/apiserver"
	"github.com/kelp-project/kelp/pkg/controlplane/controllermanager"
	"github.com/kelp-project/kelp/pkg/controlplane/scheduler"
	"github.com/kelp-project/kelp/pkg/internal/arguments"
	"github.com/kelp-project/kelp/pkg/node/containerd"
	"github.com/kelp-project/kelp/pkg/node/kubelet"
	"github.com/kelp-project/kelp/pkg/node/labels"
	"github.com/kelp-project/kelp/pkg/node/proxy"
	"github.com/kelp-project/kelp/pkg/pki"
)

// values are the settings of a component by key. Kelp has only those that kelp sets.
type values struct{ upstream, kelp map[string]string }

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// components returns the values of a server with systemd, cgroup v2 and nftables.
func components() map[string]values {
	cfg := config.Default()
	cfg.API.AdvertiseAddress = netip.MustParseAddr("192.0.2.10")
	cfg.Node.Name, cfg.Node.IPs = "node-1", []netip.Addr{cfg.API.AdvertiseAddress}
	cfg.Network.ClusterDNS = []netip.Addr{netip.MustParseAddr("10.43.0.10")}
	p := cfg.Paths()
	in := kubelet.Inputs{
		Serving: pki.FilesOf(p, pki.KubeletServing), ClientCA: pki.FilesOf(p, pki.Kubelet).CA, Kubeconfig: pki.KubeconfigOf(p, pki.Kubelet),
		ResolvConf: p.RunDir + "/resolv.conf", CgroupDriver: "systemd",
	}
	var kubeletFlags, proxyFlags cliflag.NamedFlagSets
	kubeletoptions.NewKubeletFlags().AddFlags(kubeletFlags.FlagSet(""))
	proxyapp.NewOptions().AddFlags(proxyFlags.FlagSet(""))
	proxyIn := proxy.Inputs{Kubeconfig: in.Kubeconfig, NFTables: true, ConntrackLimits: true, ConntrackTimeouts: true}
	store := apiserver.Datastore{URLs: []string{"unix://" + p.KineSocket}}
	return map[string]values{
		"kube-apiserver":          ofFlags(apioptions.NewServerRunOptions().Flags(), apiserver.Args(cfg, p, store, nil)),
		"kube-controller-manager": ofFlags(must(manageroptions.NewKubeControllerManagerOptions()).Flags(nil, nil, nil), controllermanager.Args(cfg, p)),
		"kube-scheduler":          ofFlags(*scheduleroptions.NewOptions().Flags, scheduler.Args(cfg, p)),
		"kube-proxy":              ofFlags(proxyFlags, must(proxy.Args(cfg, proxyIn))),
		"kubelet":                 ofFlags(kubeletFlags, must(kubelet.Args(cfg, in))),
		"KubeletConfiguration":    {ofKubelet(&kubeletv1beta1.KubeletConfiguration{EvictionHard: eviction.DefaultEvictionHard}), ofKubelet(kubelet.Configuration(cfg, in))},
		"containerd":              ofContainerd(cfg),
		"Labels of a server":      ofLabels(cfg),
	}
}

func ofFlags(flags cliflag.NamedFlagSets, set *arguments.Set) values {
	v := values{map[string]string{}, map[string]string{}}
	for _, group := range flags.FlagSets {
		group.VisitAll(func(f *pflag.Flag) {
			v.upstream[f.Name] = strings.TrimPrefix(strings.Trim(f.DefValue, "[]"), "<nil>")
		})
	}
	for _, e := range set.Entries() {
		v.kelp[e.Key], _ = set.Get(e.Key)
	}
	return v
}

func ofKubelet(c *kubeletv1beta1.KubeletConfiguration) map[string]string {
	c.Kind, c.APIVersion = "", ""
	kubeletdefaults.SetObjectDefaults_KubeletConfiguration(c)
	return flatten(must(json.Marshal(c)), json.Unmarshal)
}

func ofContainerd(cfg config.Config) values {
	own := containerd.Config(cfg, containerd.Inputs{SystemdCgroup: true})
	upstream := srvconfig.Config{
		Version: own.Version, Root: containerddefaults.DefaultRootDir, State: containerddefaults.DefaultStateDir,
		Plugins: map[string]any{}, Timeouts: map[string]string{},
	}
	for _, r := range registry.Graph(func(*plugin.Registration) bool { return false }) {
		if r.Config != nil {
			upstream.Plugins[r.URI()] = r.Config
		}
	}
	for key, limit := range timeout.All() {
		upstream.Timeouts[key] = limit.String()
	}
	v := values{flatten(must(toml.Marshal(upstream)), toml.Unmarshal), flatten(must(toml.Marshal(own)), toml.Unmarshal)}
	// The default owner of the sockets is the user who runs this test.
	maps.DeleteFunc(v.kelp, func(key, _ string) bool { return strings.HasSuffix(key, ".uid") || strings.HasSuffix(key, ".gid") })
	return v
}

// ofLabels compares the labels with those that kubeadm adds to the kubelet's own.
func ofLabels(cfg config.Config) values {
	const empty = `""`
	v := values{
		upstream: map[string]string{"node-role.kubernetes.io/control-plane": empty, corev1.LabelNodeExcludeBalancers: empty},
		kelp:     map[string]string{},
	}
	for key := range v.upstream {
		v.kelp[key] = ""
	}
	for _, label := range append(cfg.Node.Labels, labels.ControlPlane) {
		key, value, _ := strings.Cut(label, "=")
		v.kelp[key] = fmt.Sprintf("%q", value)
	}
	return v
}

// flatten returns the values of a document by their dotted paths.
func flatten(text []byte, unmarshal func([]byte, any) error) map[string]string {
	var tree map[string]any
	must(0, unmarshal(text, &tree))
	flat := map[string]string{}
	var walk func(prefix string, tree map[string]any)
	walk = func(prefix string, tree map[string]any) {
		for key, value := range tree {
			if table, ok := value.(map[string]any); ok {
				walk(prefix+key+".", table)
			} else {
				flat[strings.TrimPrefix(prefix+key, "plugins.io.containerd.")] = strings.Trim(fmt.Sprint(value), "[]")
			}
		}
	}
	walk("", tree)
	return flat
}
