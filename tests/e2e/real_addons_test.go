//go:build e2e && release

package e2e

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/node/images/archive"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

const (
	addonsModule   = "../../scripts/modules/addons"
	multusModule   = "gopkg.in/k8snetworkplumbingwg/multus-cni.v4"
	metricsModule  = "sigs.k8s.io/metrics-server"
	traefikPackage = "traefik=3.7.1"
)

// The add-ons run in images that have only their programs.
func TestRealAddons(t *testing.T) {
	scenario.NeedHosts(t, 1)
	programs := t.TempDir() + "/"
	outputOf(t, "env", "CGO_ENABLED=0", "go", "build", "-C", addonsModule, "-ldflags=-s -w", "-o", programs, "tool")
	s := scenario.OwnServer(t, scenario.SpecNamed("addons"), scenario.WithGateway)
	s.MustStartKelp(t)
	s.MustShell(t, "kelp status --wait")
	t.Run("metrics-server", func(t *testing.T) { checkRealMetricsServer(t, s, programs) })
	t.Run("Traefik", func(t *testing.T) { checkRealTraefik(t, s) })
	t.Run("Multus", func(t *testing.T) { checkRealMultus(t, s, programs) })
}

// checkRealMetricsServer replaces the Metrics API of kelp with upstream's manifests, and deletes them.
func checkRealMetricsServer(t *testing.T, s *scenario.Server, programs string) {
	importPrograms(t, s, "gcr.io/k8s-staging-metrics-server/metrics-server:master", "/", programs+"metrics-server")
	if err := s.CopyIn(t.Context(), moduleDir(t, metricsModule)+"/manifests/base", "/var/lib/kubelet/metrics-server"); err != nil {
		t.Fatal(err)
	}
	const servedBy = "kelp kubectl top node >/dev/null; kelp kubectl get apiservice v1beta1.metrics.k8s.io --no-headers | awk '{print $2}'"
	s.MustKubectl(t, "apply", "-k", "/var/lib/kubelet/metrics-server")
	s.MustKubectl(t, "-n", "kube-system", "patch", "deployment", "metrics-server", "--type=json", "-p", textOf(t, "../../examples/metrics-server-patch.yaml"))
	s.AwaitOutputWithin(t, scenario.Ready, servedBy, "kube-system/metrics-server")
	s.MustKubectl(t, "delete", "-k", "/var/lib/kubelet/metrics-server")
	s.AwaitOutputWithin(t, 2*scenario.Ready, servedBy, "Local")
}

// checkRealTraefik lets Traefik serve the objects that kelp has served, and a TCP route.
func checkRealTraefik(t *testing.T, s *scenario.Server) {
	importPrograms(t, s, "kelp.test/traefik:3", "/", traefikProgram(t))
	s.Apply(t, textOf(t, "../../examples/site.yaml"))
	s.Apply(t, `{apiVersion: traefik.io/v1alpha1, kind: IngressRoute, metadata: {name: demo}, spec: {routes: [{kind: Rule, priority: 100, match: 'Host("route.test")', services: [{name: demo, port: 80}], middlewares: [{name: strip}]}]}}
---
{apiVersion: traefik.io/v1alpha1, kind: Middleware, metadata: {name: strip}, spec: {stripPrefix: {prefixes: [/route]}}}`)
	awaitPage := func(host, rest string) {
		t.Helper()
		s.AwaitOutputWithin(t, scenario.Ready, "curl -sSf -m 5 -H 'Host: "+host+"' http://"+s.Address+rest, "<h1>Hello from kelp</h1>")
	}
	awaitPage("route.test", "/route/")

	s.MustShell(t, "mkdir -p /etc/kelp/config.yaml.d; echo 'components: {disable: [gateway]}' >/etc/kelp/config.yaml.d/traefik.yaml")
	s.AwaitOutputWithin(t, scenario.Ready, "kelp kubectl -n kelp-gateway get pods,services,ingressclasses -o name | wc -l", "0")
	for _, kind := range strings.Fields("IngressRoute IngressRouteTCP IngressRouteUDP Middleware MiddlewareTCP ServersTransport ServersTransportTCP TLSOption TLSStore TraefikService") {
		s.MustKubectlInput(t, strings.NewReplacer("KIND", kind, "PLURAL", strings.ToLower(kind)+"s").Replace(traefikDefinition), "apply", "--server-side", "-f", "-")
	}
	s.MustKubectl(t, "wait", "--for=condition=Established", "crd", "--all")
	s.Apply(t, textOf(t, "testdata/real-traefik.yaml"))
	awaitPage("route.test", "/route/")
	awaitPage("ingress.test", "/")
	awaitPage("tcp.test", ":9000/")
}

// traefikDefinition differs from kelp's. The package of Traefik has neither definitions nor a chart.
const traefikDefinition = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: PLURAL.traefik.io}
spec:
  group: traefik.io
  scope: Namespaced
  names: {kind: KIND, plural: PLURAL}
  versions: [{name: v1alpha1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]`

func traefikProgram(t *testing.T) string {
	if path := os.Getenv("TRAEFIK"); path != "" {
		return path
	}
	if _, err := exec.LookPath("micromamba"); err != nil {
		t.Fatal("install micromamba, or set TRAEFIK to the absolute path of Traefik 3")
	}
	dir := filepath.Join(t.TempDir(), "traefik")
	outputOf(t, "micromamba", "create", "--yes", "--quiet", "--prefix", dir, "--channel", "conda-forge", traefikPackage)
	return dir + "/bin/traefik"
}

// checkRealMultus applies upstream's manifest without changes, and gives a pod a second network.
func checkRealMultus(t *testing.T, s *scenario.Server, programs string) {
	outputOf(t, "mv", programs+"passthru-cni", programs+"passthru")
	importPrograms(t, s, "ghcr.io/k8snetworkplumbingwg/multus-cni:snapshot-thick", "/usr/src/multus-cni/bin/",
		programs+"multus-daemon", programs+"multus-shim", programs+"install_multus", programs+"passthru")
	s.Apply(t, textOf(t, moduleDir(t, multusModule)+"/deployments/multus-daemonset-thick.yml"))
	s.AwaitOutputWithin(t, scenario.Ready, "ls /etc/cni/net.d/ | grep -c multus.conf", "1")
	s.Apply(t, `apiVersion: k8s.cni.cncf.io/v1
kind: NetworkAttachmentDefinition
metadata: {name: second}
spec:
  config: '{"cniVersion": "1.0.0", "type": "bridge", "bridge": "second", "ipam": {"type": "host-local", "subnet": "198.51.100.0/24"}}'`)
	for _, pod := range []string{"before-restart", "after-restart"} {
		s.MustKubectl(t, "run", pod, "--image=kelp.local/busybox:v1.35.0", "--annotations=k8s.v1.cni.cncf.io/networks=second", "--", "sleep", "3600")
		s.AwaitOutputWithin(t, scenario.Ready, "kelp kubectl exec "+pod+" -- ip address | grep -cE 'inet (10.42|198.51.100)'", "2")
		if pod == "before-restart" {
			s.MustShell(t, "systemctl restart kelp; kelp status --wait")
		}
	}
	pod := s.StartPortPod(t, "port", 8101)
	s.MustShell(t, "nft delete table ip cni_hostport")
	pod.Check(t)
	reservation := "/run/kelp/cni/kelp/" + s.MustKubectl(t, "get", "pod", "port", "-o=jsonpath={.status.podIP}")
	s.MustShell(t, "test -f "+reservation)
	pod.Delete(t)
	s.MustShell(t, "test ! -e "+reservation)
}

// importPrograms imports an image with programs in a directory. The first one is its entry point.
func importPrograms(t *testing.T, s *scenario.Server, ref, dir string, programs ...string) {
	t.Helper()
	image := archive.Image{Ref: ref, Entrypoint: []string{dir + filepath.Base(programs[0])}}
	image.Files = []archive.File{ // what Multus needs of its base image
		{Path: "/etc/passwd", Mode: 0o644, Data: []byte("root:x:0:0::/root:\n")},
		{Path: "/var/run", Mode: 0o777, Link: "/run"},
	}
	for _, p := range programs {
		image.Files = append(image.Files, archive.File{Path: dir + filepath.Base(p), Mode: 0o755, Data: []byte(textOf(t, p))})
	}
	loaders, _ := filepath.Glob("/lib*/ld-linux-*.so.?") // the pattern is valid
	for _, p := range loaders {                          // the package of Traefik needs one
		image.Files = append(image.Files, archive.File{Path: p, Mode: 0o755, Data: []byte(textOf(t, p))})
	}
	var tar bytes.Buffer
	if _, err := archive.Write(&tar, image); err != nil {
		t.Fatal(err)
	}
	s.MustWriteFile(t, "/var/lib/kubelet/image.tar", tar.String())
	s.MustShell(t, "kelp image import /var/lib/kubelet/image.tar; rm /var/lib/kubelet/image.tar")
}

func moduleDir(t *testing.T, module string) string {
	return outputOf(t, "go", "list", "-C", addonsModule, "-m", "-f", "{{.Dir}}", module)
}

func outputOf(t *testing.T, name string, args ...string) string {
	t.Helper()
	command := exec.CommandContext(t.Context(), name, args...)
	command.Stderr = t.Output()
	out, err := command.Output()
	if err != nil {
		t.Fatalf("%s: %v", command, err)
	}
	return strings.TrimSpace(string(out))
}
