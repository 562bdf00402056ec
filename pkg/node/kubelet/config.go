package kubelet

import (
	"net/netip"
	"path/filepath"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kubeletv1beta1 "k8s.io/kubelet/config/v1beta1"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/pki"
)

// Inputs are the kubelet's settings that do not come from kelp's configuration.
type Inputs struct {
	// Serving is the kubelet's serving certificate.
	Serving pki.Files
	// ClientCA is the path of the CA for clients of the kubelet.
	ClientCA string
	// Kubeconfig is the path of the kubelet's kubeconfig.
	Kubeconfig string
	// ResolvConf is the path of the resolv.conf for pods that use the host's DNS servers. Run writes
	// it.
	ResolvConf string
	// CgroupDriver is containerd's cgroup driver, systemd or cgroupfs.
	CgroupDriver string
	// HostCgroupDriver replaces it when the kubelet runs. It is nil for the embedded containerd.
	HostCgroupDriver func() string
	// OOMScoreAdj is the process's score if it cannot be lowered, otherwise nil.
	OOMScoreAdj *int32
	// MaxOpenFiles is the limit of open files if it cannot be raised, otherwise 0.
	MaxOpenFiles int64
	// Memory is the memory of the node in bytes, or 0 if it is unknown.
	Memory uint64
	// Registered is called when a deleted Node was registered again. It may be nil.
	Registered func()
}

// forwarding are the kernel settings that pods with routers or VPN gateways need in their own network
// namespace. Upstream calls them unsafe; k3s allows them, too. Pod Security baseline rejects them.
var forwarding = []string{"net.ipv4.ip_forward", "net.ipv6.conf.all.forwarding"}

// maxParallelPulls limits concurrent image pulls: a slow one must not block the others, and many
// overload a small disk.
const maxParallelPulls = 5

// apiQPS limits the requests to the API server, per second. The kubelet sends the status of one pod
// after the other, with two requests each. With upstream's limit of 50, 40 new pods would become Ready
// seconds after their containers. API priority and fairness protects the API server anyway.
const apiQPS = 500

// cipherSuites are the same as the API server's: suites of TLS 1.2 with forward secrecy and without
// CBC.
var cipherSuites = []string{
	"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
	"TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256", "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
	"TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
}

// hardenedPodPids limits the processes of a pod with the profile hardened.
const hardenedPodPids = 4096

// defaultOpenFiles is upstream's default, which it also uses for 0.
const defaultOpenFiles = 1_000_000

// Configuration returns the kubelet's configuration without drop-ins and without upstream's
// defaults.
func Configuration(cfg config.Config, in Inputs) *kubeletv1beta1.KubeletConfiguration {
	p := cfg.Paths()
	var podPids *int64
	if cfg.Profile == config.ProfileHardened {
		podPids = ptr.To[int64](hardenedPodPids)
	}
	var chains *bool
	if !cfg.KubeProxyEnabled() {
		chains = ptr.To(false) // its replacement may not use iptables
	}
	var imageService string
	if socket := cfg.Containerd.ImageSocket(); socket != "" {
		imageService = "unix://" + socket
	}
	return &kubeletv1beta1.KubeletConfiguration{
		TypeMeta: metav1.TypeMeta{
			APIVersion: kubeletv1beta1.SchemeGroupVersion.String(),
			Kind:       "KubeletConfiguration",
		},

		Authentication: kubeletv1beta1.KubeletAuthentication{
			Anonymous: kubeletv1beta1.KubeletAnonymousAuthentication{Enabled: ptr.To(false)},
			Webhook:   kubeletv1beta1.KubeletWebhookAuthentication{Enabled: ptr.To(true)},
			X509:      kubeletv1beta1.KubeletX509Authentication{ClientCAFile: in.ClientCA},
		},
		Authorization:                  kubeletv1beta1.KubeletAuthorization{Mode: kubeletv1beta1.KubeletAuthorizationModeWebhook},
		TLSCertFile:                    in.Serving.Cert,
		TLSPrivateKeyFile:              in.Serving.Key,
		TLSMinVersion:                  "VersionTLS12",
		TLSCipherSuites:                cipherSuites,
		ReadOnlyPort:                   0,
		Address:                        address(cfg.Node.IPs),
		HealthzBindAddress:             "127.0.0.1",
		HealthzPort:                    ptr.To[int32](healthzPort),
		StreamingConnectionIdleTimeout: metav1.Duration{Duration: 4 * time.Hour},
		ProtectKernelDefaults:          cfg.Kubelet.ProtectKernelDefaults,
		SeccompDefault:                 ptr.To(true),
		PodPidsLimit:                   podPids,
		EnableProfilingHandler:         ptr.To(cfg.ProfilingEnabled()),

		KubeAPIQPS:   ptr.To[int32](apiQPS),
		KubeAPIBurst: 2 * apiQPS,

		ClusterDomain:  cfg.Network.ClusterDomain,
		ClusterDNS:     config.Texts(cfg.Network.ClusterDNS),
		ResolverConfig: ptr.To(in.ResolvConf),

		MakeIPTablesUtilChains: chains,

		ContainerRuntimeEndpoint: "unix://" + p.ContainerdSocket,
		ImageServiceEndpoint:     imageService,
		StaticPodPath:            p.StaticPods,
		VolumePluginDir:          filepath.Join(p.KubeletRoot, "volumeplugins"), // the default is below /usr
		SerializeImagePulls:      ptr.To(false),
		MaxParallelImagePulls:    ptr.To[int32](maxParallelPulls),

		CgroupDriver: in.CgroupDriver,
		OOMScoreAdj:  in.OOMScoreAdj,
		MaxOpenFiles: min(in.MaxOpenFiles, defaultOpenFiles),

		FailCgroupV1:         ptr.To(false),
		AllowedUnsafeSysctls: forwarding,
		// The host may have swap. Pods do not use it (NoSwap).
		FailSwapOn: ptr.To(false),
		// The defaults of 10% and 15% are too much for a small disk. Unused images are removed
		// long before, at 85% disk usage.
		EvictionHard: map[string]string{
			"memory.available":   memoryEviction(in.Memory),
			"nodefs.available":   diskEviction,
			"nodefs.inodesFree":  "5%",
			"imagefs.available":  diskEviction,
			"imagefs.inodesFree": "5%",
		},
	}
}

// address returns the wildcard address to listen on. "::" serves both address families.
func address(ips []netip.Addr) string {
	if slices.ContainsFunc(ips, netip.Addr.Is6) {
		return "::"
	}
	return "0.0.0.0"
}

// memoryEviction returns the available memory below which pods are evicted: upstream's 100 MiB, but
// at most a tenth of the machine. With 512 MB, a server's start alone can leave less than 100 MiB,
// and the node then accepts no pods for five minutes.
func memoryEviction(total uint64) string {
	if total > 0 && total < 1000<<20 {
		return "10%"
	}
	return "100Mi"
}
