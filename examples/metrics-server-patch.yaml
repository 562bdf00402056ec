# Lets the real metrics-server verify the kubelets of kelp:
# kelp kubectl -n kube-system patch deployment metrics-server --type=json --patch-file=THIS-FILE
- op: add
  path: /spec/template/spec/volumes/-
  value: {name: kubelet-ca, configMap: {name: kubelet-serving-ca}}
- op: add
  path: /spec/template/spec/containers/0/volumeMounts/-
  value: {name: kubelet-ca, mountPath: /kubelet-ca}
- op: add
  path: /spec/template/spec/containers/0/args/-
  value: --kubelet-certificate-authority=/kubelet-ca/ca.crt
