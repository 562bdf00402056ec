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
		"pkg/gateway/gatewayapi/component.go":   "only this package needs the typed client of the Gateway API",
		"pkg/gateway/proxy/source/source.go":    "the gateway's program must stay small",
		"pkg/addons/helm/release/client.go":     "a discovery client of its own has a timeout, unlike that of a Set",
		"pkg/addons/manifests/client.go":        "a discovery client of its own has a timeout, unlike that of a Set",
		"pkg/controlplane/apiserver/openapi.go": "the API server reads its own definitions, with the settings of its loopback client",
		"pkg/node/kubelet/client.go":            "these are the clients of upstream's kubelet, with its settings",
	})
}

func TestOnePackageHandlesEventsOfInformers(t *testing.T) {
	t.Parallel()
	names := regexp.MustCompile(`^(Add\w*EventHandler\w*|\w*ResourceEventHandler\w*Funcs|DeletedFinalStateUnknown)$`)
	onlyIn(t, "pkg/internal/kubewatch", names, "it also handles the deletions that a watch has missed", map[string]string{
		"pkg/internal/nodecache/cache.go": "records the handlers of a component, also those of upstream, to remove them",
	})
}

func TestOnePackageCallsOtherMachines(t *testing.T) {
	t.Parallel()
	onlyIn(t, "pkg/internal/peer", regexp.MustCompile(`^NewRequest(WithContext)?$`), "it limits responses, and tells an old version from a missing object", map[string]string{
		"pkg/admin/gate/visit.go":                        "requests the sites of users",
		"pkg/admin/doctor/pages.go":                      "it reads the error page of an application",
		"pkg/addons/helm/release/registry.go":            "a registry of charts",
		"pkg/addons/helm/release/source.go":              "a repository of charts",
		"pkg/admin/alerts/receiver.go":                   "a webhook",
		"pkg/cluster/tunnel/agent.go":                    "upgrades its connection",
		"pkg/controlplane/apiserver/serving.go":          "calls a handler without a connection",
		"pkg/controlplane/apiserver/external/request.go": "an issuer of OpenID Connect, or a webhook",
		"pkg/controlplane/metricsapi/kubelets.go":        "upstream's kubelet",
		"pkg/gateway/certificates/solver.go":             "requests a challenge as a visitor does",
		"pkg/gateway/proxy/rule/errorpage.go":            "an application",
		"pkg/gateway/proxy/rule/forwardauth.go":          "an application",
		"pkg/internal/healthcheck/healthcheck.go":        "upstream's components",
		"pkg/node/containerd/registryendpoint.go":        "a registry of images",
		"pkg/upgrade/machine/fetch.go":                   "any web server",
	})
}

func TestOnePackageRunsPrograms(t *testing.T) {
	t.Parallel()
	onlyIn(t, "pkg/internal/child", regexp.MustCompile(`^(CommandContext|Pdeathsig)$`), "a command must end with its context, and report what it has printed", map[string]string{
		"pkg/internal/nettest/isolate.go": "only for tests",
	})
}

func TestOnePackageRunsLoops(t *testing.T) {
	t.Parallel()
	const byEvent = "each kind of event has another effect"
	onlyIn(t, "pkg/internal/poll", regexp.MustCompile(`^(NewTicker|Tick)$`), "its Loop backs off, and logs each new error once", map[string]string{
		"pkg/config/reload/reloader.go":   byEvent,
		"pkg/node/images/watch.go":        byEvent,
		"pkg/node/kubelet/csi.go":         byEvent,
		"pkg/node/network/packetrules.go": byEvent,
	})
}
