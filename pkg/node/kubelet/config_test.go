package kubelet

import (
	"net/netip"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/golden"
	"github.com/kelp-project/kelp/pkg/pki"
)

func single() config.Config {
	cfg := config.Default()
	cfg.Node.Name = "node-1"
	cfg.Node.IPs = []netip.Addr{netip.MustParseAddr("192.0.2.10")}
	cfg.Network.ClusterDNS = []netip.Addr{netip.MustParseAddr("10.43.0.10")}
	return cfg
}

func dualStack() config.Config {
	cfg := single()
	cfg.Node.IPs = append(cfg.Node.IPs, netip.MustParseAddr("2001:db8::10"))
	cfg.Network.ClusterDNS = append(cfg.Network.ClusterDNS, netip.MustParseAddr("2001:db8:43::a"))
	cfg.Node.Labels = []string{"disk=ssd", config.WorkerLabel + "=", "zone=a"}
	cfg.Node.Taints = []string{"dedicated=db:NoSchedule"}
	cfg.Kubelet.ProtectKernelDefaults = true
	cfg.Args.Kubelet = []string{"max-pods=200", "--node-labels=rack=7", "feature-gates=MemoryQoS=true"}
	return cfg
}

func inputs() Inputs {
	return Inputs{
		Serving:    pki.Files{Cert: "/tls/kubelet-serving.crt", Key: "/tls/kubelet-serving.key", CA: "/tls/kubelet-ca.crt"},
		ClientCA:   "/tls/client-ca.crt",
		Kubeconfig: "/kubeconfigs/kubelet.kubeconfig",
		ResolvConf: "/etc/resolv.conf",
	}
}

func TestGolden(t *testing.T) {
	t.Parallel()
	hardened := single()
	hardened.Profile = config.ProfileHardened
	for name, cfg := range map[string]config.Config{"single": single(), "dual-stack": dualStack(), "hardened": hardened} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			text, err := yaml.Marshal(Configuration(cfg, inputs()))
			if err != nil {
				t.Fatal(err)
			}
			golden.Check(t, "config."+name+".yaml", text)
			set, err := Args(cfg, inputs())
			if err != nil {
				t.Fatal(err)
			}
			golden.Check(t, "args."+name+".golden", []byte(strings.Join(set.Render(), "\n")+"\n"))
		})
	}
}

func TestServer(t *testing.T) {
	t.Parallel()
	dropIns := []DropIn{{Path: "10-pods.conf", Data: []byte(head + "maxPods: 50\npodsPerCore: 7\nevictionHard:\n  memory.available: 1Gi\nfeatureGates:\n  MemoryQoS: false\n  PodLogsQuerySplitStreams: true\n")}}
	server, effective, err := Server(dualStack(), inputs(), dropIns)
	if err != nil {
		t.Fatal(err)
	}
	// Arguments override drop-ins, and drop-ins override kelp's configuration.
	if server.MaxPods != 200 || effective.MaxPods != 50 || server.PodsPerCore != 7 {
		t.Errorf("max pods %d, in files %d, per core %d", server.MaxPods, effective.MaxPods, server.PodsPerCore)
	}
	if server.EvictionHard["memory.available"] != "1Gi" || server.EvictionHard["nodefs.available"] != "5%" {
		t.Errorf("eviction thresholds were not merged: %v", server.EvictionHard)
	}
	if !server.FeatureGates["MemoryQoS"] || !server.FeatureGates["PodLogsQuerySplitStreams"] {
		t.Errorf("feature gates were not merged: %v", server.FeatureGates)
	}
	if server.NodeLabels["rack"] != "7" || server.NodeLabels["disk"] != "ssd" {
		t.Errorf("node labels %v", server.NodeLabels)
	}
	if len(server.RegisterWithTaints) != 1 || server.RegisterWithTaints[0].Key != "dedicated" {
		t.Errorf("taints %v", server.RegisterWithTaints)
	}
	if server.NodeIP != "192.0.2.10,2001:db8::10" || server.HostnameOverride != "node-1" {
		t.Errorf("node %q at %q", server.HostnameOverride, server.NodeIP)
	}
	// If the first one is set, upstream reports the whole status every 10 s.
	if effective.NodeStatusUpdateFrequency.Duration != 0 || server.NodeStatusReportFrequency.Minutes() != 5 {
		t.Errorf("status is reported every %s", server.NodeStatusReportFrequency.Duration)
	}
}

func TestSecureByDefault(t *testing.T) {
	t.Parallel()
	server, _, err := Server(single(), inputs(), nil)
	if err != nil {
		t.Fatal(err)
	}
	switch {
	case server.Authentication.Anonymous.Enabled, !server.Authentication.Webhook.Enabled:
		t.Error("anonymous requests are allowed")
	case server.Authorization.Mode != "Webhook":
		t.Errorf("authorization is %s", server.Authorization.Mode)
	case server.Authentication.X509.ClientCAFile == "":
		t.Error("there is no client CA")
	case server.ReadOnlyPort != 0:
		t.Errorf("the read-only port is %d", server.ReadOnlyPort)
	case !server.KubeletConfiguration.SeccompDefault:
		t.Error("containers have no seccomp profile")
	case server.HealthzBindAddress != "127.0.0.1":
		t.Errorf("health is on %s", server.HealthzBindAddress)
	case server.EnableProfilingHandler:
		t.Error("profiling is enabled")
	}
}

// The kubelet creates iptables chains for kube-proxy and others. A replacement of kube-proxy gets a
// clean host.
func TestNoPacketFilterRulesWithoutKubeProxy(t *testing.T) {
	t.Parallel()
	cfg := single()
	cfg.Components.Disable = []string{"kube-proxy"}
	if chains := Configuration(cfg, inputs()).MakeIPTablesUtilChains; chains == nil || *chains {
		t.Error("the kubelet creates iptables chains")
	}
}

func TestOwnedArgumentsAreRejected(t *testing.T) {
	t.Parallel()
	for argument, want := range map[string]string{
		"hostname-override=x":            "hostname-override is set by kelp; set node.name instead",
		"network-plugin=cni":             "network-plugin was removed in v1.24; containerd runs the CNI plugins",
		"containerd=/x.sock":             "containerd was removed in v1.37; set containerd.endpoint",
		"max-podz=3":                     "did you mean max-pods?",
		"runonce=true":                   "runonce is not supported by kelp",
		"v=4":                            "v is not supported by kelp: set log.level and log.format",
		"feature-gates=PodSecurity=true": "feature gate PodSecurity was removed in v1.28",
	} {
		cfg := single()
		cfg.Args.Kubelet = []string{argument}
		if _, _, err := Server(cfg, inputs(), nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", argument, err, want)
		}
	}
}

func TestKernelDefaults(t *testing.T) {
	t.Parallel()
	if err := checkKernelSettings(func(name string) (int, error) { return kernelSettings[name], nil }); err != nil {
		t.Errorf("a kernel with the right settings: %v", err)
	}
	err := checkKernelSettings(func(name string) (int, error) {
		if name == "kernel/panic" {
			return 0, nil
		}
		return kernelSettings[name], nil
	})
	if err == nil || !strings.Contains(err.Error(), "kernel setting kernel.panic is 0, but must be 10") {
		t.Errorf("got %v", err)
	}
}

func TestSmallMachineKeepsATenthOfItsMemoryFree(t *testing.T) {
	for total, want := range map[uint64]string{0: "100Mi", 464 << 20: "10%", 1000 << 20: "100Mi", 8 << 30: "100Mi"} {
		got := Configuration(single(), Inputs{Memory: total}).EvictionHard["memory.available"]
		if got != want {
			t.Errorf("threshold with %d bytes = %s, want %s", total, got, want)
		}
	}
}
