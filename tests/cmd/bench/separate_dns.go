package main

import (
	"context"
	"fmt"

	"github.com/kelp-project/kelp/pkg/node/images/imageref"
	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// separateDNS is one replica of CoreDNS, with the image, probes and variables of kelp's.
const separateDNS = `---
{apiVersion: v1, kind: ServiceAccount, metadata: {name: coredns}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: coredns}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}
subjects: [{kind: ServiceAccount, name: coredns, namespace: kube-system}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: coredns}
data:
  Corefile: |
    .:53 {
      errors
      health
      ready
      kubernetes cluster.local in-addr.arpa ip6.arpa
      prometheus :9153
      cache 30
      reload
    }
---
apiVersion: v1
kind: Service
metadata: {name: kube-dns}
spec: {clusterIP: 10.43.0.10, selector: {k8s-app: kube-dns}, ports: [{port: 53, protocol: UDP}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: coredns}
spec:
  selector: {matchLabels: {k8s-app: kube-dns}}
  template:
    metadata: {labels: {k8s-app: kube-dns}}
    spec:
      serviceAccountName: coredns
      containers:
      - name: coredns
        image: ` + imageref.CoreDNS + `
        args: [-conf, /etc/coredns/Corefile]
        env: [{name: GOGC, value: "25"}]
        startupProbe: {httpGet: {path: /ready, port: 8181}, periodSeconds: 1, failureThreshold: 600}
        livenessProbe: {httpGet: {path: /health, port: 8080}}
        volumeMounts: [{name: config, mountPath: /etc/coredns}]
      volumes: [{name: config, configMap: {name: coredns}}]
`

// isSeparate reports whether these are the separate processes, which have no gateway and no Metrics API.
func (m *subject) isSeparate() bool { return m.system == separate{} }

// addDNS creates CoreDNS, unless the system does that by itself.
func (m *subject) addDNS(ctx context.Context) error {
	if !m.isSeparate() {
		return nil
	}
	_, err := m.host.RunInput(ctx, separateDNS, hosts.KelpPath, "kubectl", "--kubeconfig", m.system.kubeconfig(), "-n", "kube-system", "create", "--validate=false", "-f", "-")
	if err != nil {
		return fmt.Errorf("create CoreDNS: %w", err)
	}
	return nil
}
