package kubelet

// Advice for settings that users cannot change.
const (
	certificateAdvice = "kelp issues the certificates: see kelp certificate"
	renewalAdvice     = "kelp renews the certificates, and the kubelet reloads them"
	runtimeAdvice     = "for a runtime of the host, set containerd.endpoint and containerd.imageEndpoint"
	cgroupAdvice      = "set SystemdCgroup of the runtime in containerd.configDir"
	logAdvice         = "set log.level and log.format"
)

// ownedFields are the fields of the KubeletConfiguration that drop-ins cannot change.
var ownedFields = []struct{ field, advice string }{
	{"authentication.x509.clientCAFile", certificateAdvice},
	{"tlsCertFile", certificateAdvice},
	{"tlsPrivateKeyFile", certificateAdvice},
	{"rotateCertificates", renewalAdvice},
	{"serverTLSBootstrap", renewalAdvice},
	{"containerRuntimeEndpoint", runtimeAdvice},
	{"imageServiceEndpoint", runtimeAdvice},
	{"cgroupDriver", cgroupAdvice},
	{"logging", logAdvice},
}

// removedFields are names that users may have in their files, but that are not fields of the
// KubeletConfiguration, or no longer.
var removedFields = map[string]string{
	"metricsBindAddress":     "is a field of kube-proxy; the kubelet serves metrics on its own port",
	"podInfraContainerImage": "was removed; the pause image is embedded",
	"networkPlugin":          "was removed; containerd runs the CNI plugins",
	"cniBinDir":              "was removed; install plugins in /opt/cni/bin",
	"cniConfDir":             "was removed; use --network=none and /etc/cni/net.d",
	"cloudProvider":          "was removed; set the kubelet argument cloud-provider=external",
	"nodeLabels":             "is not a field; set node.labels",
	"hostnameOverride":       "is not a field; set node.name",
	"nodeIP":                 "is not a field; set node.ips",
}
