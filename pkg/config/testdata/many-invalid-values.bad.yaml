# want: many-invalid-values.bad.yaml:4: dataDir: "kelp" is not an absolute path
# want: many-invalid-values.bad.yaml:5: network.clusterCIDRs: 10.43.0.0/16 overlaps network.serviceCIDRs 10.43.0.0/16 (default); use another CIDR
# want: many-invalid-values.bad.yaml:6: components.disable: "dashboard" is not a packaged component (coredns, gateway, gateway-api, helm, kube-proxy, local-storage, metrics-server, network-policy, runtimes, servicelb)
data-dir: kelp
cluster-cidr: 10.43.0.0/16
disable: [dashboard]
