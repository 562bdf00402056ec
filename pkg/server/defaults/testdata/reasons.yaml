- component: kube-apiserver
  reasons:
  - {keys: allow-privileged, why: CNI plugins and storage drivers need it}
  - {keys: authorization-mode enable-admission-plugins, why: "users need roles, and a node gets only what its pods need"}
  - {keys: authentication-config, why: only health checks work without credentials}
  - {keys: service-account-issuer api-audiences, why: tokens need an issuer; it is also their audience}
  - {keys: egress-selector-config-file, why: "requests to nodes and pods use the tunnels of agents, which may be behind NAT"}
  - {keys: enable-aggregator-routing, why: a server may have no kube-proxy}
  - {keys: kubelet-preferred-address-types, why: DNS may not know the names of nodes}
  - {keys: encryption-provider-config encryption-provider-config-automatic-reload, why: "Secrets are encrypted, and keys rotate without a restart"}
  - {keys: bind-address, why: "kelp's own listener serves the API on `api.bindAddress`"}
  - {keys: advertise-address, why: &node "from the settings `node.*`"}
  - {keys: service-cluster-ip-range, why: &network "from the settings `network.*`, with the defaults of k3s"}
  - {keys: etcd-servers storage-backend, why: kelp runs the datastore}
  - {keys: profiling, why: &profiling "profiles reveal internals; `profiling` or `debug` enables them"}
  - {keys: tls-min-version tls-cipher-suites, why: &tls only ciphers with forward secrecy and without CBC}
  - keys: requestheader-allowed-names requestheader-extra-headers-prefix requestheader-group-headers
      requestheader-uid-headers requestheader-username-headers
    why: aggregated APIs need it
  - keys: client-ca-file kubelet-certificate-authority kubelet-client-certificate kubelet-client-key
      proxy-client-cert-file proxy-client-key-file requestheader-client-ca-file service-account-key-file
      service-account-signing-key-file tls-cert-file tls-private-key-file
    why: &pki kelp issues the credentials
- component: kube-controller-manager
  reasons:
  - {keys: allocate-node-cidrs, why: each node needs a range for its pods}
  - {keys: cluster-cidr service-cluster-ip-range, why: *network}
  - {keys: configure-cloud-routes, why: the pod network sets its own routes}
  - {keys: terminated-pod-gc-threshold, why: each finished pod keeps its logs and files on its node}
  - {keys: controllers, why: "expired bootstrap tokens are deleted; kelp runs the node IPAM controller itself"}
  - {keys: use-service-account-credentials, why: each controller has only its own role}
  - {keys: kube-api-qps kube-api-burst, why: &qps "faster starts; priority and fairness protects the API server"}
  - {keys: leader-elect, why: &leader kelp has one election for all components}
  - {keys: bind-address, why: &loopback no port is open to the network without need}
  - {keys: profiling, why: *profiling}
  - keys: kubeconfig authentication-kubeconfig authorization-kubeconfig client-ca-file
      requestheader-client-ca-file tls-cert-file tls-private-key-file root-ca-file
      service-account-private-key-file cluster-signing-kube-apiserver-client-cert-file
      cluster-signing-kube-apiserver-client-key-file cluster-signing-kubelet-client-cert-file
      cluster-signing-kubelet-client-key-file cluster-signing-kubelet-serving-cert-file
      cluster-signing-kubelet-serving-key-file
    why: *pki
- component: kube-scheduler
  reasons:
  - {keys: kube-api-qps kube-api-burst, why: *qps}
  - {keys: leader-elect, why: *leader}
  - {keys: bind-address, why: *loopback}
  - {keys: profiling, why: *profiling}
  - keys: kubeconfig authentication-kubeconfig authorization-kubeconfig client-ca-file
      requestheader-client-ca-file tls-cert-file tls-private-key-file
    why: *pki
- component: kube-proxy
  reasons:
  - {keys: proxy-mode, why: "kelp's other rules use nftables, too; hosts without it use iptables"}
  - {keys: nodeport-addresses, why: "node ports work on all addresses of a node, as with iptables"}
  - {keys: cluster-cidr detect-local-mode, why: connections of pods keep their source address}
  - {keys: healthz-bind-address, why: "no port is open without need; set `0.0.0.0` for a cloud load balancer that probes it"}
  - {keys: hostname-override, why: *node}
  - {keys: kubeconfig, why: *pki}
- component: kubelet
  note: No process has the name `kubelet`. Its directory is the usual `/var/lib/kubelet`.
  reasons:
  - {keys: config config-dir, why: kelp merges your drop-ins into its configuration}
  - {keys: hostname-override node-ip, why: *node}
  - {keys: kubeconfig, why: *pki}
- component: KubeletConfiguration
  note: |
    With systemd-logind, kelp also enables
    [graceful node shutdown](../reference/settings.md#configure-graceful-node-shutdown). On a machine
    with less than 1000 MiB, it sets `evictionHard.memory.available` to `10%` instead of `100Mi`.
  reasons:
  - {keys: seccompDefault, why: "pods without a profile get `RuntimeDefault`; those that call `unshare` need `Unconfined`"}
  - {keys: allowedUnsafeSysctls, why: "routers and VPN gateways in pods need them, and k3s allows them"}
  - {keys: evictionHard.imagefs.available evictionHard.nodefs.available, why: the default leaves much of a small disk unused}
  - {keys: failCgroupV1 failSwapOn, why: kelp starts on such hosts}
  - {keys: cgroupDriver, why: &cgroups systemd owns the cgroups}
  - {keys: serializeImagePulls maxParallelImagePulls, why: a slow pull does not block the others}
  - {keys: kubeAPIQPS kubeAPIBurst, why: *qps}
  - {keys: clusterDNS clusterDomain, why: *network}
  - {keys: resolvConf, why: pods cannot reach a DNS server on the host's loopback address}
  - {keys: containerRuntimeEndpoint, why: &own another containerd can run on the host}
  - {keys: staticPodPath, why: static pods work without a setting}
  - {keys: volumePluginDir, why: "`/usr` can be read-only; only FlexVolume drivers use it"}
  - {keys: enableProfilingHandler, why: *profiling}
  - {keys: tlsMinVersion tlsCipherSuites, why: *tls}
  - {keys: tlsCertFile tlsPrivateKeyFile, why: "`kubelet-ca` signs it, so that no node can pose as the API server; the CA of pods does not verify it"}
  - {keys: authentication.x509.clientCAFile, why: *pki}
- component: containerd
  note: The settings of plugins lack the prefix `plugins.io.containerd.` here.
  reasons:
  - keys: root state server.v1.grpc.address server.v1.ttrpc.address shim.v1.manager.socket_dir
      nri.v1.nri.socket_path nri.v1.nri.plugin_path nri.v1.nri.plugin_config_path cri.v1.runtime.cni.conf_dir
    why: *own
  - keys: cri.v1.runtime.cni.bin_dirs cri.v1.runtime.containerd.runtimes.runc.runtime_path
      cri.v1.runtime.containerd.runtimes.runc.options.BinaryName cri.v1.images.pinned_images.sandbox
    why: kelp's binary contains it
  - {keys: cri.v1.runtime.containerd.runtimes.runc.options.SystemdCgroup, why: *cgroups}
  - {keys: cri.v1.images.registry.config_path transfer.v1.local.config_path, why: "generated from `registries.yaml`"}
  - {keys: cri.v1.runtime.cni.use_internal_loopback, why: saves a process for each pod}
  - {keys: cri.v1.runtime.stats_collect_period, why: the kubelet measures containers itself}
  - keys: nri.v1.nri.default_validator.enable nri.v1.nri.default_validator.required_plugins
      nri.v1.nri.plugin_request_timeout
    why: containers wait for the rules of their network policies
  - {keys: snapshotter.v1.overlayfs.upperdir_label, why: kelp finds and repairs damaged layers}
  - {keys: timeouts.io.containerd.timeout.shim.cleanup, why: all containers of a dead shim end before they start again}
  - {keys: timeouts.io.containerd.timeout.shim.load, why: containers survive a restart of kelp on a busy machine}
  - {keys: required_plugins, why: containerd would only log that they failed}
  - {keys: disabled_plugins, why: "they would probe the disk, change `PATH` or use the network"}
- component: Labels of a server
  note: |
    Upstream is kubeadm here. As with kubeadm, `node-role.kubernetes.io/control-plane` is empty; k3s
    sets it to `true`. Unlike with kubeadm, servers have no taint.
  reasons:
  - {keys: node.kubernetes.io/exclude-from-external-load-balancers, why: "servers run pods, and may be the only nodes"}
