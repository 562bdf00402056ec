package scenario

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"github.com/kelp-project/kelp/pkg/addons/helm/charttest"
	"github.com/kelp-project/kelp/tests/internal/hosts"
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
      containers: [{name: web, image: "` + WebImage + `", imagePullPolicy: Never, readinessProbe: {httpGet: {port: 8080}, periodSeconds: 1}}]
`,
}

// ChartArchive returns a chart with the test application, as an archive.
func ChartArchive(t *testing.T, name, version string) []byte {
	t.Helper()
	archive, err := charttest.Archive(name, version, application)
	if err != nil {
		t.Fatal(err)
	}
	return archive
}

// PushChart pushes a chart to a registry that StartRegistry serves.
func PushChart(t *testing.T, address, chart, version string) {
	t.Helper()
	image, err := charttest.Image(ChartArchive(t, chart, version))
	if err != nil {
		t.Fatal(err)
	}
	tag, err := name.NewTag(address+"/charts/"+chart+":"+version, name.Insecure)
	if err != nil {
		t.Fatal(err)
	}
	transport := &http.Transport{DialContext: Env.Lab.Dial}
	auth := &authn.Basic{Username: "ali", Password: RegistryPassword}
	if err := remote.Write(tag, image, remote.WithTransport(transport), remote.WithAuth(auth), remote.WithContext(t.Context())); err != nil {
		t.Fatalf("push chart: %v", err)
	}
}

// AwaitChart waits until a HelmChart in kube-system has installed a version of its chart, or is
// deleted if version is "".
func (s *Server) AwaitChart(t *testing.T, name, version string) {
	t.Helper()
	hosts.Eventually(t, Ready, fmt.Sprintf("HelmChart %s has installed version %q", name, version), func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "-n", "kube-system", "get", "helmchart", name, "--ignore-not-found", "-o", `jsonpath={.status.version} {range .status.conditions[?(@.type=="Ready")]}{.status} {.message}{end}`)
		if err == nil && (version == "" && out != "" || version != "" && !strings.HasPrefix(out, version+" True ")) {
			return fmt.Errorf("its state is %q", out)
		}
		return err
	})
}
