package preflight

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/config"
)

func TestCheckProxies(t *testing.T) {
	t.Parallel()
	const proxy = "HTTPS_PROXY=http://me:canary@proxy.example:3128"
	of := func(environ ...string) config.Proxies { return config.ProxiesOf(environ) }
	running := func(environ ...string) Proxies { return Proxies{Running: of(environ...), PID: 7} }
	for name, c := range map[string]struct {
		proxies Proxies
		level   issue.Level
		want    string
	}{
		"before the installation": {Proxies{Shell: of(proxy)}, Good, "use the proxy proxy.example:3128;"},
		"a service with a proxy":  {running(proxy), Good, "use the proxy proxy.example:3128;"},
		"only for pulls":          {running("CONTAINERD_" + proxy), Good, "image pulls use the proxy proxy.example:3128, and object stores use no proxy"},
		"not for pulls":           {running(proxy, "CONTAINERD_HTTPS_PROXY="), Good, "image pulls use no proxy, and"},
		"only for plain HTTP":     {running("CONTAINERD_HTTP_PROXY=a:1"), Good, "image pulls use the proxy a:1 (not for HTTPS)"},
		"a password that is cut":  {running("HTTPS_PROXY=http://canary:12#a@proxy"), Warning, "is not a URL"},
		"only the shell has one": {
			Proxies{Shell: of("https_proxy=me:canary@proxy.example:3128"), PID: 7}, Warning, "this shell has the proxy proxy.example:3128, but",
		},
	} {
		if got := texts(checkProxies(c.proxies), c.level); !strings.Contains(got, c.want) || strings.Contains(got, "canary") {
			t.Errorf("%s: got %q, want %q without the password", name, got, c.want)
		}
	}
	if found := checkProxies(Proxies{PID: 7}); len(found) != 0 {
		t.Errorf("without a proxy: %+v", found)
	}
}

func TestObserveProxies(t *testing.T) {
	t.Parallel()
	proc := t.TempDir()
	if err := os.MkdirAll(filepath.Join(proc, "7"), 0o700); err != nil {
		t.Fatal(err)
	}
	environ := "PATH=/bin\x00https_proxy=http://a:1\x00HTTPS_PROXY=\x00HTTP_PROXY=http://b:2\x00CONTAINERD_HTTP_PROXY=http://c:3\x00"
	if err := os.WriteFile(filepath.Join(proc, "7", "environ"), []byte(environ), 0o600); err != nil {
		t.Fatal(err)
	}
	got := observeProxies(proc, 7)
	if got.Running.Process.HTTPSProxy != "http://a:1" || got.Running.Pulls.HTTPProxy != "http://c:3" || got.PID != 7 {
		t.Errorf("got %+v", got)
	}
	if got := observeProxies(proc, 8); got.Running != (config.Proxies{}) || got.PID != 0 {
		t.Errorf("of a process that has exited: %+v", got)
	}
}
