package helm

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"syscall"
	"testing"

	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/pkg/addons/helm/release"
	"github.com/kelp-project/kelp/pkg/internal/peer"
)

func TestArchivesAreFoundByNameAndVersion(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, name := range []string{"web-1.2.0.tgz", "web-1.10.0.tgz", "web-2.0.0-rc.1.tgz", "web-db-3.0.0.tgz", "own.tgz", "web-9.0.0.txt"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(name), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	a := Archives(dir)
	for _, c := range []struct{ name, version, want string }{
		{"web", "", "web-1.10.0.tgz"},
		{"web", "1.2.0", "web-1.2.0.tgz"},
		{"web", "~1.2.0", "web-1.2.0.tgz"},
		{"web", "2.0.0-rc.1", "web-2.0.0-rc.1.tgz"},
		{"web", "9.0.0", ""},
		{"web-db", "", "web-db-3.0.0.tgz"},
		{"web-1.2.0.tgz", "", "web-1.2.0.tgz"},
		{"own", "", "own.tgz"},
		{"../own", "", ""},
		{"", "", ""},
	} {
		path, err := a.find(c.name, c.version)
		if path != "" {
			path = filepath.Base(path)
		}
		if path != c.want || (c.want == "") != errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s %s: %q, %v, want %q", c.name, c.version, path, err, c.want)
		}
		w := httptest.NewRecorder()
		a.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, ArchivesPath+"?"+url.Values{nameQuery: {c.name}, versionQuery: {c.version}}.Encode(), http.NoBody))
		if text, _ := base64.StdEncoding.DecodeString(w.Body.String()); c.want != "" && string(text) != c.want || c.want == "" && w.Code != http.StatusNotFound {
			t.Errorf("%s %s: response %d %s", c.name, c.version, w.Code, w.Body)
		}
	}
	if _, err := Archives(filepath.Join(dir, "none")).find("web", ""); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("without the directory: %v", err)
	}
}

// It is not parallel, because it counts the allocations of the process.
func TestArchivesUpToTheLimitNeedNoMemory(t *testing.T) {
	dir := t.TempDir()
	for name, size := range map[string]int64{"largest": release.MaxArchive, "larger": release.MaxArchive + 1, "empty": 0} {
		path := filepath.Join(dir, name+archiveSuffix)
		if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Truncate(path, size)); err != nil {
			t.Fatal(err)
		}
	}
	if err := syscall.Mkfifo(filepath.Join(dir, "pipe.tgz"), 0o600); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(Archives(dir))
	defer server.Close()
	servers, err := peer.NewNodes(&rest.Config{Host: server.URL}, func(context.Context) ([]string, error) { return nil, nil })
	if err != nil {
		t.Fatal(err)
	}
	// The process fails with the size of its input.
	c := New(Options{Command: func(ctx context.Context) (*exec.Cmd, error) {
		return exec.CommandContext(ctx, "sh", "-c", `echo "{\"error\": \"got $(($(wc -c) >> 20)) MiB\"}"`), nil
	}})
	c.connection = &connection{servers: servers}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for _, test := range []struct{ chart, repo, want string }{
		{"largest", "", "^got 50 MiB$"},
		{"larger", "", "^read chart larger from a server: .*/larger.tgz is larger than 50 MiB$"},
		{"larger", "https://charts.example", "^got 0 MiB; read chart larger from a server: .* is larger than 50 MiB$"},
		{"other", "https://charts.example", "^got 0 MiB$"},
		{"empty", "", "no reachable server has its archive"},
		{"pipe", "", "no reachable server has its archive"},
	} {
		_, err := c.operateWithArchive(t.Context(), release.Request{Chart: release.Source{Chart: test.chart, Repo: test.repo}})
		if !regexp.MustCompile(test.want).MatchString(fmt.Sprint(err)) {
			t.Errorf("%s %s: %v, want %s", test.chart, test.repo, err, test.want)
		}
	}
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; used > release.MaxArchive/4 {
		t.Errorf("allocated %d MiB", used>>20)
	}
}

func TestWhereArchivesMayBe(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		s    release.Source
		want string
	}{
		{release.Source{Chart: "web", Version: "1"}, "web 1 true"},
		{release.Source{Chart: "web", Repo: "https://charts.example"}, "web  false"},
		{release.Source{Chart: "https://%{KUBERNETES_API}%/static/charts/web-1.0.0.tgz"}, "web-1.0.0.tgz  true"},
		{release.Source{Chart: "https://charts.example/web-1.0.0.tgz"}, "web-1.0.0.tgz  false"},
		{release.Source{Chart: "oci://registry.example:5000/charts/web", Version: "1.0.0"}, "web 1.0.0 false"},
		{release.Source{Chart: "oci://registry.example:5000/charts/web:1.0.0"}, "web 1.0.0 false"},
	} {
		name, version, only := archive(c.s)
		if got := fmt.Sprintf("%s %s %v", name, version, only); got != c.want {
			t.Errorf("%s: %q, want %q", c.s.Chart, got, c.want)
		}
	}
}
