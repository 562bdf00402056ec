apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration

# kelp rejects each of these fields, or a part of it. Tests delete these parts line by line.
authentication:
  x509:
    clientCAFile: /etc/kubernetes/pki/ca.crt
  anonymous: {enabled: false}
  webhook: {cacheTTL: 2m0s, enabled: true}
containerRuntimeEndpoint: unix:///var/run/containerd/containerd.sock
enforceNodeAllocatable:
- pods
- kube-reserved
- system-reserved
featureGates:
  PodSecurity: true
  RotateKubeletServerCertificate: true
logging:
  format: json
  verbosity: 2
metricsBindAddress: 127.0.0.1:10249
tlsCertFile: /var/lib/kubelet/pki/kubelet.crt
tlsPrivateKeyFile: /var/lib/kubelet/pki/kubelet.key

# kelp applies these.
address: 0.0.0.0
authorization: {mode: Webhook, webhook: {cacheAuthorizedTTL: 5m0s, cacheUnauthorizedTTL: 30s}}
cgroupDriver: systemd
cgroupRoot: /
cgroupsPerQOS: true
clusterDNS: [10.96.0.10]
clusterDomain: cluster.local
enableControllerAttachDetach: true
evictionHard: {imagefs.available: 15%, memory.available: 100Mi, nodefs.available: 10%, nodefs.inodesFree: 5%}
evictionMaxPodGracePeriod: 90
evictionSoft: {memory.available: 300Mi, nodefs.available: 15%}
evictionSoftGracePeriod: {memory.available: 1m30s, nodefs.available: 1m30s}
healthzBindAddress: 127.0.0.1
healthzPort: 10248
imageGCHighThresholdPercent: 85
imageGCLowThresholdPercent: 80
imageMinimumGCAge: 2m0s
kubeReserved: {cpu: 100m, ephemeral-storage: 1Gi, memory: 128Mi}
maxPods: 110
nodeStatusReportFrequency: 5m0s
nodeStatusUpdateFrequency: 10s
podsPerCore: 0
port: 10250
readOnlyPort: 0
shutdownGracePeriod: 30s
shutdownGracePeriodCriticalPods: 10s
systemReserved: {cpu: 100m, ephemeral-storage: 1Gi, memory: 128Mi}
tlsCipherSuites: [TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256]
volumePluginDir: /usr/libexec/kubernetes/kubelet-plugins/volume/exec/
