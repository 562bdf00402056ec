# want: disable-unknown.bad.yaml:2: components.disable: "metrics-sever" is not a packaged component (coredns, gateway, gateway-api, helm, kube-proxy, local-storage, metrics-server, network-policy, runtimes, servicelb); did you mean metrics-server?
disable: metrics-sever
