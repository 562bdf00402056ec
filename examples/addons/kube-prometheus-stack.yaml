# Prometheus, Alertmanager and Grafana.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: {name: kube-prometheus-stack, namespace: kube-system}
spec:
  repo: https://prometheus-community.github.io/helm-charts
  chart: kube-prometheus-stack
  version: 88.5.3
  targetNamespace: monitoring
  createNamespace: true
  values:
    # These are no pods in kelp, so their jobs would only raise alerts.
    kubeControllerManager: {enabled: false}
    kubeScheduler: {enabled: false}
    kubeProxy: {enabled: false}
    kubeEtcd: {enabled: false}
    # On a server, the kubelet also serves all metrics of the API server. Store them once.
    kubelet:
      serviceMonitor:
        metricRelabelings:
          - action: drop
            sourceLabels: [__name__]
            regex: (aggregator|apiextensions|apiserver|etcd|scheduler|workqueue)_.*
