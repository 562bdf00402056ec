package remote

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
)

func write(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

// serverWith returns a server whose binary is a script.
func serverWith(t *testing.T, script string) *Server {
	s, binary := NewServer("one", config.Paths{DataDir: "/data"}), write(t, "#!/bin/sh\n"+script)
	s.binary = func() (string, error) { return binary, nil }
	return s
}

func clientOf(t *testing.T, handler http.Handler) Client {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	c, err := Connect([]string{write(t, `{"clusters": [{"name": "c", "cluster": {"server": "`+server.URL+`/"}}], "contexts": [{"name": "c", "context": {"cluster": "c"}}]}`)}, "c")
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestCommandRunsWithSettingsOfServer(t *testing.T) {
	t.Setenv("NOTIFY_SOCKET", "service")
	t.Setenv("KELP_NODE_NAME", "overridden")
	s := serverWith(t, `echo "$@" $NOTIFY_SOCKET $KELP_NODE_NAME; printf '\033[2J' >&2; exit 3`)
	s.paths.LastConfig = write(t, "")
	got, err := clientOf(t, s).Run(t.Context(), Request{"volume list", url.Values{Argument: {"shop/data"}, "output": {"json"}}})
	want := Result{"one", "volume list --data-dir=/data --config=" + s.paths.LastConfig + " --output=json shop/data\n", `\u001b[2J`, 3}
	if err != nil || got != want {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
}

func TestServerRunsOnlyOfferedCommandsAndOptions(t *testing.T) {
	s := serverWith(t, "")
	for line, want := range map[string]int{
		"POST token/list":                        http.StatusOK,
		"GET token/list":                         http.StatusNotFound,
		"POST token%20list":                      http.StatusNotFound,
		"POST token/create":                      http.StatusNotFound,
		"POST volume/credentials":                http.StatusNotFound,
		"POST doctor?bundle=b.tar.gz":            http.StatusBadRequest,
		"POST status?config=other":               http.StatusBadRequest,
		"POST status?watch=true":                 http.StatusBadRequest,
		"POST status?argument=a":                 http.StatusBadRequest,
		"POST volume/list?argument=--debug":      http.StatusBadRequest,
		"POST volume/list?argument=a&argument=b": http.StatusBadRequest,
	} {
		method, path, _ := strings.Cut(line, " ")
		w := httptest.NewRecorder()
		if s.ServeHTTP(w, httptest.NewRequest(method, Path+path, nil)); w.Code != want {
			t.Errorf("%s: status %d, want %d", line, w.Code, want)
		}
	}
}

func TestIncompleteOutputIsNoResult(t *testing.T) {
	got, err := clientOf(t, serverWith(t, "echo good; kill -9 $$")).Run(t.Context(), Request{Command: "doctor"})
	if !errors.Is(err, ErrNotRun) || errors.Is(err, ErrUnavailable) || got.Stdout != "" {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestErrorsTellRefusalsFromOutages(t *testing.T) {
	for status, want := range map[int]error{200: ErrUnsupported, 403: ErrForbidden, 404: ErrUnsupported, 503: ErrUnavailable} {
		c := clientOf(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "{}", status) }))
		if _, err := c.Run(t.Context(), Request{Command: "status"}); !errors.Is(err, want) {
			t.Errorf("status %d: %v, want %v", status, err, want)
		}
	}
}

func TestBadKubeconfigIsNamed(t *testing.T) {
	for _, file := range []string{filepath.Join(t.TempDir(), "missing"), t.TempDir(), write(t, ""), write(t, "["), write(t, "current-context: gone")} {
		if _, err := Connect([]string{file}, ""); err == nil || !strings.HasPrefix(err.Error(), "read kubeconfig "+file) {
			t.Errorf("%s: %v", file, err)
		}
	}
}

func TestMachineHasKelpOnlyWithFilesOfIt(t *testing.T) {
	for path, want := range map[string]bool{"data": false, "data/agent": true, "etc/systemd/system/kelp-agent.service": true, "lib/systemd/system/kelp.service": false} {
		root := t.TempDir()
		if err := os.MkdirAll(filepath.Join(root, path), 0o700); err != nil || HasKelp(root, "/data/*") != want {
			t.Errorf("with %s: want %t: %v", path, want, err)
		}
	}
}
