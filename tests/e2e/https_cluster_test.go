//go:build e2e

package e2e

import (
	"encoding/base64"
	"fmt"
	"testing"

	"github.com/kelp-project/kelp/pkg/addons/helm/charttest"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// shopChart is an application with a pod, a volume and a gateway on each of three nodes. Its pods start
// only if they can read the Secret and write to their volume.
var shopChart = map[string]string{
	"templates/shop.yaml": `
apiVersion: v1
kind: Secret
metadata: {name: shop}
stringData: {password: {{ .Values.password | quote }}}
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec: {selector: {app: shop}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: shop}
spec:
  replicas: 3
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{labelSelector: {matchLabels: {app: shop}}, topologyKey: kubernetes.io/hostname}]}}
      containers:
      - name: shop
        image: ` + scenario.WebImage + `
        imagePullPolicy: Never
        command: [sh, -c, cp /run/shop/password /data/ && exec web serve]
        readinessProbe: {httpGet: {port: 8080}, periodSeconds: 1}
        volumeMounts: [{name: data, mountPath: /data}, {name: secret, mountPath: /run/shop}]
      volumes: [{name: secret, secret: {secretName: shop}}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Mi}}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: shop}
spec:
  rules:
  - host: {{ .Values.host }}
    http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: shop, port: {number: 80}}}}]}
`,
}

const shop = `
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: {name: shop, namespace: kube-system}
spec: {chartContent: %s, targetNamespace: shop, createNamespace: true, set: {host: %s, password: open sesame}}
`

// checkSiteOfChart installs an application from a chart in a cluster of three servers. Its website is
// available at each of them, also while kelp does not run on one, and at two while one is gone.
func checkSiteOfChart(t *testing.T, acme acmeServer, host string, servers []*scenario.Server) {
	t.Helper()
	archive, err := charttest.Archive("shop", "1.0.0", shopChart)
	if err != nil {
		t.Fatal(err)
	}
	one, killed := servers[0], servers[2]
	one.Apply(t, fmt.Sprintf(shop, base64.StdEncoding.EncodeToString(archive), host))
	awaitAll := func(servers ...*scenario.Server) {
		for _, s := range servers {
			acme.awaitWebsite(t, host, s.Address, "/root/acme.crt")
		}
	}
	awaitAll(servers...)
	one.MustKubectl(t, "-n", "shop", "rollout", "status", "statefulset/shop", "--timeout=5m")

	if err := killed.Kill9(t.Context(), "kelp"); err != nil {
		t.Fatal(err)
	}
	awaitAll(servers...)
	if err := scenario.Env.Lab.Disconnect(t.Context(), killed.Host); err != nil {
		t.Fatal(err)
	}
	awaitAll(servers[:2]...)
	if err := scenario.Env.Lab.Reconnect(t.Context(), killed.Host); err != nil {
		t.Fatal(err)
	}
	killed.MustShell(t, "systemctl reset-failed kelp")
	killed.MustStartKelp(t)
	awaitAll(servers...)
}
