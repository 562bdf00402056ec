# CA of the kubelets' serving certificates, for pods that connect to kubelets, such as Prometheus. The
# CA in the service account of a pod is that of the API server.
apiVersion: v1
kind: ConfigMap
metadata:
  name: kubelet-serving-ca
  namespace: kube-system
data:
  ca.crt: ${KUBELET_CA}
