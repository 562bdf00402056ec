//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"testing"
	"testing/fstest"
	"time"

	"github.com/kelp-project/kelp/tests/internal/plan"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

const ingressWithSnippet = `
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: web
  annotations: {nginx.ingress.kubernetes.io/configuration-snippet: %q}
spec:
  ingressClassName: nginx
  rules:
    - host: shop.example.com
      http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}
`

// Without a cluster, kelp ingress check builds a kustomization and judges the snippet of its Ingress.
func TestIngressCheckJudgesRepository(t *testing.T) {
	plan.Declare(t, plan.Needs{Hosts: 1, Limit: 5 * time.Minute})
	for _, c := range []struct {
		snippet, want string
		status        int
	}{
		{snippet: `more_set_headers "X-Shop: open";`, want: "works", status: 0},
		{snippet: `access_by_lua_file /etc/nginx/login.lua;`, want: "access_by_lua_file", status: 3},
	} {
		dir := t.TempDir()
		err := os.CopyFS(dir, fstest.MapFS{
			"kustomization.yaml": {Data: []byte("namespace: shop\nresources: [web.yaml]\n")},
			"web.yaml":           {Data: fmt.Appendf(nil, ingressWithSnippet, c.snippet)},
		})
		if err != nil {
			t.Fatal(err)
		}
		check := exec.CommandContext(t.Context(), scenario.Env.Binary, "ingress", "check", dir)
		out, err := check.CombinedOutput()
		if check.ProcessState.ExitCode() != c.status {
			t.Errorf("%s: got %v, want the exit status %d\n%s", c.snippet, err, c.status, out)
		}
		expectIn(t, string(out), "shop/web", c.want)
	}
}
