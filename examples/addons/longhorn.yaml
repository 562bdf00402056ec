# Replicated volumes. First install open-iscsi on each node, and nfs-common for ReadWriteMany.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: {name: longhorn, namespace: kube-system}
spec:
  repo: https://charts.longhorn.io
  chart: longhorn
  version: 1.12.1
  targetNamespace: longhorn-system
  createNamespace: true
  values:
    csi:
      kubeletRootDir: /var/lib/kubelet # Longhorn finds no process named kubelet
    persistence:
      defaultClass: false # local-path is the default StorageClass
      defaultClassReplicaCount: 3 # at most the number of nodes
