package scenario

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// ServeInLab serves HTTP to the test hosts until the end of the test, and returns its URL.
func ServeInLab(t *testing.T, handler http.Handler) string {
	t.Helper()
	listener, err := Env.Lab.Listen(t.Context(), "tcp", hosts.Gateway+":0")
	if err != nil {
		t.Fatal(err)
	}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler}}
	server.Start()
	t.Cleanup(server.Close)
	return server.URL
}

// ServeProgram serves a kelp program over HTTP in a directory like that of make dist, and returns
// the URL and the checksum.
func ServeProgram(t *testing.T, path string) (url, sum string) {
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
	listener, err := Env.Lab.Listen(t.Context(), "tcp", hosts.Gateway+":0")
	if err != nil {
		t.Fatal(err)
	}
	web := &http.Server{Handler: mux, ReadHeaderTimeout: time.Minute}
	served := make(chan error, 1)
	go func() { served <- web.Serve(listener) }()
	t.Cleanup(func() { _ = web.Close(); <-served })
	return "http://" + listener.Addr().String(), sum
}
