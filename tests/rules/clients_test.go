package rules

import (
	"go/ast"
	"regexp"
	"strings"
	"testing"
)

// onlyIn checks that only one package below pkg uses the functions and types whose names match. The
// exceptions are files, with their reasons.
func onlyIn(t *testing.T, dir string, names *regexp.Regexp, why string, exceptions map[string]string) {
	t.Helper()
	used := map[string]bool{}
	for _, s := range sources(t) {
		if !strings.HasPrefix(s.dir, "pkg/") || s.test() || s.dir == dir {
			continue
		}
		ast.Inspect(s.ast, func(n ast.Node) bool {
			if e, ok := n.(*ast.SelectorExpr); ok && names.MatchString(e.Sel.Name) {
				used[s.path] = true
				if exceptions[s.path] == "" {
					t.Errorf("%s uses %s: use %s, because %s", s.at(e.Pos()), e.Sel.Name, dir, why)
				}
			}
			return true
		})
	}
	for path := range exceptions {
		if !used[path] {
			t.Errorf("%s no longer needs its exception: remove it from this test", path)
		}
	}
}

func TestOnePackageCreatesAPIClients(t *testing.T) {
	t.Parallel()
	names := regexp.MustCompile(`^(New\w*ForConfig\w*|\w*RESTClientFor\w*|BuildConfigFrom\w+)$`)
	onlyIn(t, "pkg/internal/kubeclient", names, "other clients are limited to 5 requests per second, and do not report failing watches", map[string]string{
		"pkg/gateway/gatewayapi/component.go": "only this package needs the typed client of the Gateway API",
		"pkg/gateway/proxy/source/source.go":  "the gateway's program must stay small",
		"pkg/addons/helm/release/client.go":   "a discovery client of its own has a timeout, unlike that of a Set",
		"pkg/addons/manifests/client.go":      "a discovery client of its own has a timeout, unlike that of a Set",
		"pkg/node/kubelet/client.go":          "these are the clients of upstream's kubelet, with its settings",
	})
}

func TestOnePackageHandlesEventsOfInformers(t *testing.T) {
	t.Parallel()
	names := regexp.MustCompile(`^(Add\w*EventHandler\w*|\w*ResourceEventHandler\w*Funcs|DeletedFinalStateUnknown)$`)
	onlyIn(t, "pkg/internal/kubewatch", names, "it also handles the deletions that a watch has missed", map[string]string{
		"pkg/internal/nodecache/cache.go": "records the handlers of a component, also those of upstream, to remove them",
	})
}
