package release

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"github.com/kelp-project/kelp/pkg/addons/helm/charttest"
)

func archive(t *testing.T, version string) []byte {
	t.Helper()
	text, err := charttest.Archive("web", version, nil)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// loads checks which version of the chart a source loads, or the error.
func loads(t *testing.T, s Source, want string) {
	t.Helper()
	c, err := s.load(t.Context())
	got := fmt.Sprint(err)
	if err == nil {
		got = c.Metadata.Version
	}
	if got != want && (err == nil || !strings.Contains(got, want)) {
		t.Errorf("%s %s from %s: %s, want %s", s.Chart, s.Version, s.Repo, got, want)
	}
}

// protect requires a user and password.
func protect(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "ali" || password != "secret" {
			w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func TestChartsAreDownloadedFromRepositories(t *testing.T) {
	t.Parallel()
	files := map[string][]byte{}
	serve := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if files[r.URL.Path] == nil {
			http.NotFound(w, r)
		}
		_, _ = w.Write(files[r.URL.Path])
	})
	srv, open := httptest.NewTLSServer(protect(serve)), httptest.NewServer(serve)
	defer srv.Close()
	defer open.Close()
	var index strings.Builder
	index.WriteString("apiVersion: v1\nentries:\n  web:\n")
	for version, address := range map[string]string{"1.0.0": "web-1.0.0.tgz", "1.2.0": open.URL + "/charts/web-1.2.0.tgz", "1.10.0": "web-1.10.0.tgz", "2.0.0-rc.1": "web-2.0.0-rc.1.tgz"} {
		text := archive(t, version)
		sum := sha256.Sum256(text)
		if version == "1.0.0" {
			sum[0]++
		}
		files["/charts/web-"+version+".tgz"] = text
		fmt.Fprintf(&index, "  - {name: web, version: %s, apiVersion: v2, urls: [%q], digest: %s}\n", version, address, hex.EncodeToString(sum[:]))
	}
	files["/charts/index.yaml"] = []byte(index.String())
	source := func(version string) Source {
		return Source{Chart: "web", Version: version, Repo: srv.URL + "/charts", SkipTLSVerify: true, User: "ali", Password: "secret"}
	}
	loads(t, source(""), "1.10.0")
	loads(t, source("1.2.0"), "1.2.0") // from a server without passwords
	loads(t, source("~1.2"), "1.2.0")
	loads(t, source("2.0.0-rc.1"), "2.0.0-rc.1")
	loads(t, source("3.0.0"), `has no version that matches "3.0.0"`)
	loads(t, source("1.0.0"), "does not match the index of the repository")

	other := source("")
	other.Chart = "db"
	loads(t, other, "has no chart db")
	other.Chart, other.Repo = srv.URL+"/charts/web-1.10.0.tgz", ""
	loads(t, other, "1.10.0")
	other.Password = "guessed"
	loads(t, other, "401 Unauthorized")
	other.SkipTLSVerify = false
	loads(t, other, "certificate")
	loads(t, Source{Chart: "web"}, "set repo")
	loads(t, Source{Archive: []byte("<html>")}, "read chart archive")
}

func TestChartsArePulledFromRegistries(t *testing.T) {
	t.Parallel()
	srv := httptest.NewServer(protect(registry.New(registry.Logger(log.New(io.Discard, "", 0)))))
	defer srv.Close()
	host := strings.TrimPrefix(srv.URL, "http://")
	for _, version := range []string{"1.2.0", "1.10.0+build.1"} {
		image, err := charttest.Image(archive(t, version))
		if err != nil {
			t.Fatal(err)
		}
		tag, err := name.NewTag(host + "/charts/web:" + strings.ReplaceAll(version, "+", "_"))
		if err != nil {
			t.Fatal(err)
		}
		if err := remote.Write(tag, image, remote.WithAuth(&authn.Basic{Username: "ali", Password: "secret"}), remote.WithContext(t.Context())); err != nil {
			t.Fatal(err)
		}
	}
	login := fmt.Appendf(nil, `{"auths": {"http://%s/v2/": {"auth": "YWxpOnNlY3JldA=="}}}`, host)
	source := func(chart, version string) Source {
		return Source{Chart: chart, Version: version, PlainHTTP: true, DockerConfig: login}
	}
	reference := "oci://" + host + "/charts/web"
	loads(t, source(reference, "1.2.0"), "1.2.0")
	loads(t, source(reference, ""), "1.10.0+build.1")
	loads(t, source(reference, "1.10.0+build.1"), "1.10.0+build.1")
	loads(t, source(reference+":1.2.0", ""), "1.2.0")
	loads(t, source(reference, "^2"), `no tag matches "^2"`)
	loads(t, source(reference, "3.0.0"), "not found")
	inRepository := source("web", "1.2.0")
	inRepository.Repo = "oci://" + host + "/charts/"
	loads(t, inRepository, "1.2.0")
	inRepository.DockerConfig = nil
	loads(t, inRepository, "authorization failed")
}

func TestReferencesAreSplit(t *testing.T) {
	t.Parallel()
	for reference, want := range map[string]string{
		"oci://registry.example:5000/charts/web":         "registry.example:5000/charts/web ",
		"oci://registry.example:5000/charts/web:1.0.0+b": "registry.example:5000/charts/web :1.0.0_b",
		"oci://registry.example/web@sha256:abc":          "registry.example/web @sha256:abc",
	} {
		name, tag := splitReference(reference)
		if got := name + " " + tag; got != want {
			t.Errorf("%s: %q, want %q", reference, got, want)
		}
	}
}

func TestMirrorDoesNotGetPasswordOfRegistry(t *testing.T) {
	t.Parallel()
	login, err := Source{User: "ali", Password: "secret"}.credentials("docker.io")
	if err != nil {
		t.Fatal(err)
	}
	for host, want := range map[string]string{"registry-1.docker.io": "secret", "mirror.example": ""} {
		if _, password, err := login(host); err != nil || password != want {
			t.Errorf("%s gets %q, %v", host, password, err)
		}
	}
}
