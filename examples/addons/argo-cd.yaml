# Argo CD, with its web interface behind the gateway of kelp. Set your host name.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: {name: argo-cd, namespace: kube-system}
spec:
  repo: https://argoproj.github.io/argo-helm
  chart: argo-cd
  version: 10.1.1
  targetNamespace: argocd
  createNamespace: true
  values:
    global: {domain: argocd.example.com}
    configs:
      params: {server.insecure: true} # the gateway terminates TLS
    server:
      ingress:
        enabled: true
        ingressClassName: kelp
        extraTls: [{hosts: [argocd.example.com]}] # kelp gets the certificate
