# Volumes on an NFS server, with the StorageClass nfs. Set your server and share.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: {name: csi-driver-nfs, namespace: kube-system}
spec:
  repo: https://raw.githubusercontent.com/kubernetes-csi/csi-driver-nfs/master/charts
  chart: csi-driver-nfs
  version: 4.13.4
  values:
    storageClass:
      create: true
      name: nfs
      parameters: {server: nas.example.com, share: /volumes}
      reclaimPolicy: Retain
      volumeBindingMode: Immediate
