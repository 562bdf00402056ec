//go:build e2e

package tests

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"github.com/kelp-project/kelp/pkg/addons/helm/charttest"
	"github.com/kelp-project/kelp/tests/hosts"
)

// application is a chart with the test application.
var application = map[string]string{
	"values.yaml": "replicaCount: 1\n",
	"templates/service.yaml": `apiVersion: v1
kind: Service
metadata: {name: {{ .Release.Name }}}
spec: {selector: {app: {{ .Release.Name }}}, ports: [{port: 9898, targetPort: 8080}]}
`,
	"templates/deployment.yaml": `apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ .Release.Name }}, labels: {chart: "{{ .Chart.Name }}-{{ .Chart.Version }}"}}
spec:
  replicas: {{ .Values.replicaCount }}
  selector: {matchLabels: {app: {{ .Release.Name }}}}
  template:
    metadata: {labels: {app: {{ .Release.Name }}}}
    spec:
      terminationGracePeriodSeconds: 1
      containers: [{name: web, image: "` + webImage + `", imagePullPolicy: Never, readinessProbe: {httpGet: {port: 8080}, periodSeconds: 1}}]
`,
}

func chartArchive(t *testing.T, name, version string) []byte {
	t.Helper()
	archive, err := charttest.Archive(name, version, application)
	if err != nil {
		t.Fatal(err)
	}
	return archive
}

// serveCharts serves a chart repository until the end of the test, and returns its URL.
func serveCharts(t *testing.T, chart string, versions ...string) string {
	t.Helper()
	listener, err := env.lab.Listen(t.Context(), "tcp", hosts.Gateway+":0")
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
		serve(file, chartArchive(t, chart, version))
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

// pushChart pushes a chart to a registry that startRegistry serves.
func pushChart(t *testing.T, address, chart, version string) {
	t.Helper()
	image, err := charttest.Image(chartArchive(t, chart, version))
	if err != nil {
		t.Fatal(err)
	}
	tag, err := name.NewTag(address+"/charts/"+chart+":"+version, name.Insecure)
	if err != nil {
		t.Fatal(err)
	}
	transport := &http.Transport{DialContext: env.lab.Dial}
	auth := &authn.Basic{Username: "ali", Password: registryPassword}
	if err := remote.Write(tag, image, remote.WithTransport(transport), remote.WithAuth(auth), remote.WithContext(t.Context())); err != nil {
		t.Fatalf("push chart: %v", err)
	}
}

// awaitChart waits until a HelmChart in kube-system has installed a version of its chart, or is
// deleted if version is "".
func (s *server) awaitChart(t *testing.T, name, version string) {
	t.Helper()
	hosts.Eventually(t, ready, fmt.Sprintf("HelmChart %s has installed version %q", name, version), func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "-n", "kube-system", "get", "helmchart", name, "--ignore-not-found", "-o", `jsonpath={.status.version} {range .status.conditions[?(@.type=="Ready")]}{.status} {.message}{end}`)
		if err == nil && (version == "" && out != "" || version != "" && !strings.HasPrefix(out, version+" True ")) {
			return fmt.Errorf("its state is %q", out)
		}
		return err
	})
}

// awaitReplicas waits until a Deployment has this many available replicas, or does not exist if want
// is "".
func (s *server) awaitReplicas(t *testing.T, namespace, name, want string) {
	t.Helper()
	hosts.Eventually(t, podUp, fmt.Sprintf("Deployment %s has %q replicas", name, want), func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "-n", namespace, "get", "deployment", name, "--ignore-not-found", "-o", "jsonpath={.status.availableReplicas}")
		if err == nil && out != want {
			return fmt.Errorf("it has %q", out)
		}
		return err
	})
}

// The commands of the page install a chart from a repository. Other objects change and uninstall it.
func TestHelmChartIsInstalled(t *testing.T) {
	s := sharedServer(t)
	repository := serveCharts(t, "podinfo", "1.0.0", "1.1.0")
	defer s.run(t, hosts.KelpPath+" kubectl delete namespace podinfo --ignore-not-found --wait=false")
	values := placeholders{"https://stefanprodan.github.io/podinfo", repository, "10.0.0.1", s.Address}
	_, commands, _ := strings.Cut(values.replaceIn(t, block(t, "helm.md", "helm-install")), "\n") // kelp is installed
	if out := s.run(t, "cd /root\n"+commands); !strings.Contains(out, "hello from podinfo-") {
		t.Errorf("the commands printed %s", out)
	}
	s.awaitChart(t, "podinfo", "1.1.0")
	if out := s.runBlock(t, "helm.md", "helm-state", nil); !strings.Contains(out, "installed version 1.1.0 as revision 1") {
		t.Errorf("the state of the chart is\n%s", out)
	}
	if out := s.kubectl(t, "-n", "podinfo", "get", "secrets", "-l", "owner=helm,name=podinfo,status=deployed", "-o", "name"); out != "secret/sh.helm.release.v1.podinfo.v1" {
		t.Errorf("helm list would find %q", out)
	}
	s.runBlock(t, "helm.md", "helm-config", nil)
	s.awaitReplicas(t, "podinfo", "podinfo", "2")
	s.kubectl(t, "-n", "kube-system", "patch", "helmchart", "podinfo", "--type=merge", "-p", `{"spec": {"version": "1.0.0"}}`)
	s.awaitChart(t, "podinfo", "1.0.0")
	s.kubectl(t, "-n", "kube-system", "patch", "helmchart", "podinfo", "--type=merge", "-p", `{"spec": {"version": "3.0.0"}}`)
	s.awaitEvent(t, "kube-system", "podinfo", `chart podinfo has no version that matches "3.0.0"`)
	s.kubectl(t, "-n", "kube-system", "delete", "helmchartconfig/podinfo", "helmchart/podinfo")
	s.awaitReplicas(t, "podinfo", "podinfo", "")

	s.kubectl(t, "create", "rolebinding", "helm-admin", "--clusterrole=admin", "--user=dana", "-n", "podinfo")
	// The first answer shows that the API server knows the RoleBinding.
	for _, c := range [][2]string{{"deployments", "yes"}, {"helmcharts", "no"}, {"helmchartconfigs", "no"}} {
		s.awaitOutput(t, "kelp kubectl auth can-i create "+c[0]+" --as=dana -n podinfo || true", c[1])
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
	s := sharedServer(t)
	address, file := startRegistry(t, "team/web:3"), manifestsDir+"/charts.yaml"
	pushChart(t, address, "store", "1.0.0")
	archive := filepath.Join(env.lab.Dir, "shop-1.2.0.tgz")
	if err := os.WriteFile(archive, chartArchive(t, "shop", "1.2.0"), 0o600); err != nil {
		t.Fatal(err)
	}
	const copied = "/var/lib/kubelet/shop-1.2.0.tgz"
	if err := s.CopyIn(t.Context(), archive, copied); err != nil {
		t.Fatal(err)
	}
	s.run(t, "mv "+copied+" /root/")
	s.runBlock(t, "helm.md", "helm-archive", nil)
	defer s.run(t, "rm -f "+file)
	s.write(t, file, fmt.Sprintf(k3sCharts, address, registryPassword, 1))
	s.awaitChart(t, "pulled", "1.0.0")
	s.awaitChart(t, "static", "1.2.0")
	s.awaitChart(t, "named", "1.2.0")
	s.awaitEvent(t, "kube-system", "traefik", "with the key gateway.yaml to the ConfigMap packaged-components")
	for _, name := range []string{"pulled", "static", "named"} {
		s.awaitReplicas(t, "charts", name, "1")
	}
	s.write(t, file, fmt.Sprintf(k3sCharts, address, registryPassword, 2))
	s.awaitReplicas(t, "charts", "pulled", "2")
	s.run(t, "rm "+file)
	for _, name := range []string{"pulled", "static", "named"} {
		s.awaitChart(t, name, "")
	}
}

// The page patches CoreDNS. An invalid patch changes nothing.
func TestPackagedComponentsCanBePatched(t *testing.T) {
	s := sharedServer(t)
	await := func(want string) {
		t.Helper()
		hosts.Eventually(t, podUp, "the priority class of CoreDNS is "+want, func(ctx context.Context) error {
			out, err := s.Kubectl(ctx, "-n", "kube-system", "get", "deployment", "coredns", "-o", "jsonpath={.spec.template.spec.priorityClassName}")
			if err == nil && out != want {
				return fmt.Errorf("it is %q", out)
			}
			return err
		})
	}
	defer func() {
		s.run(t, hosts.KelpPath+" kubectl -n kube-system delete configmap packaged-components --ignore-not-found")
		await("system-cluster-critical")
		s.awaitDeployments(t, "kube-system", 1, ready)
	}()
	s.runBlock(t, "manifests.md", "patch", nil)
	await("system-node-critical")
	s.awaitDeployments(t, "kube-system", 1, ready)
	patch := func(text string) {
		t.Helper()
		s.write(t, "/root/patch.yaml", text)
		s.run(t, hosts.KelpPath+" kubectl -n kube-system create configmap packaged-components --from-file=coredns.yaml=/root/patch.yaml --dry-run=client -o yaml | "+hosts.KelpPath+" kubectl replace -f -")
	}
	patch("{apiVersion: apps/v1, kind: Deployment, metadata: {name: coredns}, spec: {replicas: many, template: {spec: {priorityClassName: none}}}}")
	s.awaitDiagnosis(t, soon, "problem", "manifests: coredns.yaml was not applied", "Deployment.apps kube-system/coredns with the patch in the ConfigMap packaged-components")
	await("system-node-critical")
	patch("{apiVersion: apps/v1, kind: Deployment, metadata: {name: core-dns}}")
	s.awaitDiagnosis(t, soon, "problem", "manifests: coredns.yaml was not applied", "the component has no Deployment.apps core-dns")
	await("system-node-critical")
}
