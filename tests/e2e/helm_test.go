//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// serveCharts serves a chart repository until the end of the test, and returns its URL.
func serveCharts(t *testing.T, chart string, versions ...string) string {
	t.Helper()
	listener, err := scenario.Env.Lab.Listen(t.Context(), "tcp", hosts.Gateway+":0")
	if err != nil {
		t.Fatal(err)
	}
	index, mux := "apiVersion: v1\nentries:\n  "+chart+":\n", http.NewServeMux()
	serve := func(file string, text []byte) {
		mux.HandleFunc("/charts/"+file, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(text) })
	}
	for _, version := range versions {
		file := chart + "-" + version + ".tgz"
		index += fmt.Sprintf("  - {apiVersion: v2, name: %s, version: %s, urls: [%s]}\n", chart, version, file)
		serve(file, scenario.ChartArchive(t, chart, version))
	}
	serve("index.yaml", []byte(index))
	server := &http.Server{Handler: mux}
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(listener) }()
	t.Cleanup(func() {
		_ = server.Close() // what it returns is in ended
		if err := <-ended; !errors.Is(err, http.ErrServerClosed) {
			t.Errorf("serve the chart repository: %v", err)
		}
	})
	return "http://" + listener.Addr().String() + "/charts"
}

// awaitReplicas waits until a Deployment has this many available replicas, or does not exist if want
// is "".
func awaitReplicas(t *testing.T, s *scenario.Server, namespace, name, want string) {
	t.Helper()
	hosts.Eventually(t, scenario.PodUp, fmt.Sprintf("Deployment %s has %q replicas", name, want), func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "-n", namespace, "get", "deployment", name, "--ignore-not-found", "-o", "jsonpath={.status.availableReplicas}")
		if err == nil && out != want {
			return fmt.Errorf("it has %q", out)
		}
		return err
	})
}

// The commands of the page install a chart from a repository. Other objects change and uninstall it.
func TestHelmChartIsInstalled(t *testing.T) {
	s := scenario.SharedServer(t)
	repository := serveCharts(t, "podinfo", "1.0.0", "1.1.0")
	defer s.MustShell(t, hosts.KelpPath+" kubectl delete namespace podinfo --ignore-not-found --wait=false")
	values := scenario.Placeholders{"https://stefanprodan.github.io/podinfo", repository, "10.0.0.1", s.Address}
	commands := values.ReplaceIn(t, scenario.Block(t, "applications.md", "helm-install"))
	if out := s.MustShell(t, "cd /root\n"+commands); !strings.Contains(out, "hello from podinfo-") {
		t.Errorf("the commands printed %s", out)
	}
	s.AwaitChart(t, "podinfo", "1.1.0")
	if out := s.RunBlock(t, "applications.md", "helm-state", nil); !strings.Contains(out, "installed version 1.1.0 as revision 1") {
		t.Errorf("the state of the chart is\n%s", out)
	}
	if out := s.MustKubectl(t, "-n", "podinfo", "get", "secrets", "-l", "owner=helm,name=podinfo,status=deployed", "-o", "name"); out != "secret/sh.helm.release.v1.podinfo.v1" {
		t.Errorf("helm list would find %q", out)
	}
	s.RunBlock(t, "applications.md", "helm-config", nil)
	awaitReplicas(t, s, "podinfo", "podinfo", "2")
	s.MustKubectl(t, "-n", "kube-system", "patch", "helmchart", "podinfo", "--type=merge", "-p", `{"spec": {"version": "1.0.0"}}`)
	s.AwaitChart(t, "podinfo", "1.0.0")
	s.MustKubectl(t, "-n", "kube-system", "patch", "helmchart", "podinfo", "--type=merge", "-p", `{"spec": {"version": "3.0.0"}}`)
	s.AwaitEvent(t, "kube-system", "podinfo", `chart podinfo has no version that matches "3.0.0"`)
	s.MustKubectl(t, "-n", "kube-system", "delete", "helmchartconfig/podinfo", "helmchart/podinfo")
	awaitReplicas(t, s, "podinfo", "podinfo", "")

	s.MustKubectl(t, "create", "rolebinding", "helm-admin", "--clusterrole=admin", "--user=dana", "-n", "podinfo")
	// The first answer shows that the API server knows the RoleBinding.
	for _, c := range [][2]string{{"deployments", "yes"}, {"helmcharts", "no"}, {"helmchartconfigs", "no"}} {
		s.AwaitOutput(t, "kelp kubectl auth can-i create "+c[0]+" --as=dana -n podinfo || true", c[1])
	}
}

// k3sCharts is a file as users have them for k3s. Its arguments are the address of a registry, its
// password, and the number of replicas.
const k3sCharts = `
apiVersion: v1
kind: Namespace
metadata: {name: charts}
---
apiVersion: v1
kind: Secret
metadata: {name: registry, namespace: kube-system}
type: kubernetes.io/dockerconfigjson
stringData: {.dockerconfigjson: '{"auths": {"%[1]s": {"username": "ali", "password": "%[2]s"}}}'}
---
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: {name: pulled, namespace: kube-system}
spec:
  chart: oci://%[1]s/charts/store
  version: 1.0.0
  plainHTTP: true
  dockerRegistrySecret: {name: registry}
  targetNamespace: charts
  helmVersion: v3
  bootstrap: false
  set: {replicaCount: %[3]d}
---
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: {name: static, namespace: kube-system}
spec:
  chart: https://%%{KUBERNETES_API}%%/static/charts/shop-1.2.0.tgz
  targetNamespace: charts
---
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: {name: named, namespace: kube-system}
spec: {chart: shop, targetNamespace: charts, failurePolicy: reinstall, jobImage: example.com/helm:1}
---
apiVersion: helm.cattle.io/v1
kind: HelmChartConfig
metadata: {name: traefik, namespace: kube-system}
spec: {valuesContent: "dashboard: {enabled: true}"}
`

// Files for k3s work in the manifests directory, with charts from a registry and from archives.
func TestHelmChartsOfK3s(t *testing.T) {
	scenario.FullOnly(t)
	s := scenario.SharedServer(t)
	address, file := scenario.StartRegistry(t, "team/web:3"), scenario.ManifestsDir+"/charts.yaml"
	scenario.PushChart(t, address, "store", "1.0.0")
	archive := filepath.Join(scenario.Env.Lab.Dir, "shop-1.2.0.tgz")
	if err := os.WriteFile(archive, scenario.ChartArchive(t, "shop", "1.2.0"), 0o600); err != nil {
		t.Fatal(err)
	}
	const copied = "/var/lib/kubelet/shop-1.2.0.tgz"
	if err := s.CopyIn(t.Context(), archive, copied); err != nil {
		t.Fatal(err)
	}
	s.MustShell(t, "mv "+copied+" /root/")
	s.RunBlock(t, "applications.md", "helm-archive", nil)
	defer s.MustShell(t, "rm -f "+file)
	s.MustWriteFile(t, file, fmt.Sprintf(k3sCharts, address, scenario.RegistryPassword, 1))
	s.AwaitChart(t, "pulled", "1.0.0")
	s.AwaitChart(t, "static", "1.2.0")
	s.AwaitChart(t, "named", "1.2.0")
	s.AwaitEvent(t, "kube-system", "traefik", "with the key gateway.yaml to the ConfigMap packaged-components")
	for _, name := range []string{"pulled", "static", "named"} {
		awaitReplicas(t, s, "charts", name, "1")
	}
	s.MustWriteFile(t, file, fmt.Sprintf(k3sCharts, address, scenario.RegistryPassword, 2))
	awaitReplicas(t, s, "charts", "pulled", "2")
	s.MustShell(t, "rm "+file)
	for _, name := range []string{"pulled", "static", "named"} {
		s.AwaitChart(t, name, "")
	}
}

// The page patches CoreDNS. An invalid patch changes nothing.
func TestPackagedComponentsCanBePatched(t *testing.T) {
	scenario.FullOnly(t)
	s := scenario.SharedServer(t)
	await := func(want string) {
		t.Helper()
		hosts.Eventually(t, scenario.PodUp, "the priority class of CoreDNS is "+want, func(ctx context.Context) error {
			out, err := s.Kubectl(ctx, "-n", "kube-system", "get", "deployment", "coredns", "-o", "jsonpath={.spec.template.spec.priorityClassName}")
			if err == nil && out != want {
				return fmt.Errorf("it is %q", out)
			}
			return err
		})
	}
	defer func() {
		s.MustShell(t, hosts.KelpPath+" kubectl -n kube-system delete configmap packaged-components --ignore-not-found")
		await("system-cluster-critical")
		s.AwaitDeployments(t, "kube-system", 1, scenario.Ready)
	}()
	// An edit is reported until the same change is stored as a patch.
	s.MustKubectl(t, "-n", "kube-system", "patch", "deployment", "coredns", "-p", `{"spec": {"template": {"spec": {"priorityClassName": "system-node-critical"}}}}`)
	const edited = "Deployment.apps kube-system/coredns has an edit by kubectl-patch that kelp will undo"
	s.AwaitDiagnosis(t, scenario.Ready, "warning", edited, "spec.template.spec.priorityClassName", "kube-system/packaged-components")
	s.RunBlock(t, "updates.md", "patch", nil)
	s.AwaitNoFinding(t, "warning", edited)
	await("system-node-critical")
	s.AwaitDeployments(t, "kube-system", 1, scenario.Ready)
	patch := func(text string) {
		t.Helper()
		s.MustWriteFile(t, "/root/patch.yaml", text)
		s.MustShell(t, hosts.KelpPath+" kubectl -n kube-system create configmap packaged-components --from-file=coredns.yaml=/root/patch.yaml --dry-run=client -o yaml | "+hosts.KelpPath+" kubectl replace -f -")
	}
	patch("{apiVersion: apps/v1, kind: Deployment, metadata: {name: coredns}, spec: {replicas: many, template: {spec: {priorityClassName: none}}}}")
	s.AwaitDiagnosis(t, scenario.Soon, "problem", "manifests: coredns.yaml was not applied", "Deployment.apps kube-system/coredns with the patch in the ConfigMap packaged-components")
	await("system-node-critical")
	patch("{apiVersion: apps/v1, kind: Deployment, metadata: {name: core-dns}}")
	s.AwaitDiagnosis(t, scenario.Soon, "problem", "manifests: coredns.yaml was not applied", "the component has no Deployment.apps core-dns")
	await("system-node-critical")
}
