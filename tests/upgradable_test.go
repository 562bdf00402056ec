//go:build e2e

package tests

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/hosts"
)

// nextVersion is the version that the tests upgrade to: the same source with another version
// number.
var nextVersion = moduleVersion("k8s.io/kubernetes") + "+kelp.next"

// buildNextVersion builds it once, and returns its path.
var buildNextVersion = sync.OnceValues(func() (string, error) {
	build := exec.Command("scripts/build")
	build.Dir = ".."
	build.Env = append(os.Environ(), "STAMP="+nextVersion)
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build kelp %s: %w\n%s", nextVersion, err, out)
	}
	return filepath.Abs("../.build/stamped/kelp")
})

// upgradable is a host whose kelp program can be replaced.
type upgradable struct {
	*server
	programs string // a directory that the host has as /opt/fake
}

// buildFakeKelp builds a program that reports a version of kelp but does not work, and returns its
// path on the host.
func (u upgradable) buildFakeKelp(t *testing.T, version, kubernetes string, stamps ...string) string {
	t.Helper()
	ldflags := fmt.Sprintf("-s -w -X 'main.versions=kelp %s\ncommit none\nkubernetes %s\n'", version, kubernetes)
	for _, s := range stamps {
		ldflags += " -X 'main." + s + "'"
	}
	build := exec.CommandContext(t.Context(), "go", "build", "-ldflags="+ldflags, "-o", filepath.Join(u.programs, version), "./fakekelp")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build fake kelp: %v\n%s", err, out)
	}
	return "/opt/fake/" + version
}

// outcome is the output of kelp upgrade -o json.
type outcome struct {
	From, To, Reason, Snapshot string
	Succeeded                  bool
}

// bootUpgradable boots a host with the current and the next version in /opt/kelp, and starts the
// current one.
func bootUpgradable(t *testing.T, name, command, config string) upgradable {
	t.Helper()
	next, err := buildNextVersion()
	if err != nil {
		t.Fatal(err)
	}
	u := upgradable{programs: t.TempDir()}
	spec := specNamed(name)
	spec.Bind = map[string]string{"/opt/kelp/now": env.binary, "/opt/kelp/next": next, "/opt/fake": u.programs}
	h, err := env.lab.Boot(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	u.server = &server{h}
	u.stopAfter(t)
	u.run(t, "cp /opt/kelp/now /usr/local/bin/kelp")
	if err := h.InstallKelp(t.Context(), command, config); err != nil {
		t.Fatal(err)
	}
	u.saveCPU(t, command, config)
	if err := u.CopyIn(t.Context(), env.archive, imagesDir+"/web.tar"); err != nil {
		t.Fatal(err)
	}
	u.setServiceOptions(t, "RestartSec=100ms\n")
	u.run(t, "systemctl enable -q kelp")
	u.start(t)
	return u
}

// setServiceOptions makes systemd restart kelp when it exits, like the packaged unit, and sets
// further options.
func (u upgradable) setServiceOptions(t *testing.T, settings string) {
	t.Helper()
	u.write(t, "/etc/systemd/system/kelp.service.d/test.conf", "[Service]\nRestart=always\n"+settings)
	u.run(t, "systemctl daemon-reload")
}

// version waits until kelp is ready and returns its version.
func (s *server) version(t *testing.T) string {
	t.Helper()
	var st struct{ Version string }
	if err := json.Unmarshal([]byte(s.run(t, "kelp status --wait --timeout=10m -o json")), &st); err != nil {
		t.Fatal(err)
	}
	return st.Version
}

// upgrade runs kelp upgrade.
func (s *server) upgrade(t *testing.T, args ...string) (hosts.Result, time.Duration) {
	t.Helper()
	began := time.Now()
	r, err := s.Exec(t.Context(), "", append([]string{"kelp", "upgrade"}, args...)...)
	if err != nil {
		t.Fatal(err)
	}
	return r, time.Since(began)
}

// serveProgram serves a kelp program over HTTP in a directory like that of make dist, and returns
// the URL and the checksum.
func serveProgram(t *testing.T, path string) (url, sum string) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "sha256sum", path).Output()
	if err != nil {
		t.Fatal(err)
	}
	sum, _, _ = strings.Cut(string(out), " ")
	packed := filepath.Join(t.TempDir(), "kelp.zst")
	if out, err := exec.CommandContext(t.Context(), "zstd", "--quiet", "-1", "-o", packed, path).CombinedOutput(); err != nil {
		t.Fatalf("compress %s: %v, %s", path, err, out)
	}
	name := "/kelp-" + runtime.GOARCH
	mux := http.NewServeMux()
	mux.HandleFunc(name+".zst", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, packed) })
	mux.HandleFunc(name+".sha256", func(w http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprintln(w, sum) })
	listener, err := env.lab.Listen(t.Context(), "tcp", hosts.Gateway+":0")
	if err != nil {
		t.Fatal(err)
	}
	web := &http.Server{Handler: mux, ReadHeaderTimeout: time.Minute}
	served := make(chan error, 1)
	go func() { served <- web.Serve(listener) }()
	t.Cleanup(func() { _ = web.Close(); <-served })
	return "http://" + listener.Addr().String(), sum
}
