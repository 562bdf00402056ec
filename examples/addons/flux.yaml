# The controllers of Flux. They need no values for kelp.
# Flux also has a kind HelmChart: list those of kelp with "kubectl get helmcharts.helm.cattle.io -A".
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: {name: flux, namespace: kube-system}
spec:
  repo: https://fluxcd-community.github.io/helm-charts
  chart: flux2
  version: 2.18.3
  targetNamespace: flux-system
  createNamespace: true
