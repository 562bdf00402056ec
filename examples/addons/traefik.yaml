# The real Traefik, for plugins, TCP and UDP routes, and more entry points. First free the ports 80 and
# 443 with "components: {disable: [gateway]}". A HelmChartConfig traefik from k3s applies to this chart.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: {name: traefik, namespace: kube-system}
spec:
  repo: https://traefik.github.io/charts
  chart: traefik
  version: 41.3.0
  values:
    priorityClassName: system-cluster-critical
    # Ingresses that were created without a class have the class kelp. Serve them, too.
    extraObjects:
      - apiVersion: networking.k8s.io/v1
        kind: IngressClass
        metadata: {name: kelp}
        spec: {controller: traefik.io/ingress-controller}
