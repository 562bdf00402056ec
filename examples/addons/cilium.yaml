# Cilium as the pod network. Start the first server with --network=none.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: {name: cilium, namespace: kube-system}
spec:
  repo: https://helm.cilium.io
  chart: cilium
  version: 1.20.0
  values:
    ipam: {mode: kubernetes} # use the pod CIDRs of kelp, not 10.0.0.0/8
    operator: {replicas: 1} # each replica needs a node of its own
    # With "components: {disable: [kube-proxy]}", add these, with the address of a server:
    # kubeProxyReplacement: true
    # k8sServiceHost: 192.0.2.10
    # k8sServicePort: 6443
