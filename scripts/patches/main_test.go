package main

import (
	"net/http"
	"net/http/httptest"
	"path"
	"reflect"
	"runtime/debug"
	"strings"
	"testing"
)

func TestNewestPatch(t *testing.T) {
	versions := []string{"v1.5.2", "v1.5.10", "v1.5.9", "v1.5.11-rc.1", "v1.6.0", "v1.7.0-rc.2"}
	for current, want := range map[string]string{
		"v1.5.2":                               "v1.5.10",
		"v1.5.10":                              "",
		"v1.6.0-rc.1":                          "v1.6.0",
		"v1.7.0-rc.1":                          "",
		"v1.5.3-0.20260101000000-0123456789ab": "v1.5.10",
		"v0.0.0-20260101000000-0123456789ab":   "",
	} {
		if got := newestPatch(current, versions); got != want {
			t.Errorf("the newest patch of %s is %q, want %q", current, got, want)
		}
	}
}

func TestModulesOfAllProgramsAreShipped(t *testing.T) {
	const sum = "h1:sum"
	system := &debug.Module{Path: "example.test/system", Version: "v0.1.0", Sum: sum}
	staging := &debug.Module{Path: "example.test/staging", Version: "v0.37.3", Sum: sum}
	got := shippedIn([]program{
		{"kelp", &debug.BuildInfo{
			Main: debug.Module{Path: "example.test/kelp", Version: "(devel)"},
			Deps: []*debug.Module{system, {Path: staging.Path, Version: "v0.0.0", Replace: staging}},
		}},
		{"runc", &debug.BuildInfo{
			Main: debug.Module{Path: "example.test/runc", Version: "v1.5.2", Sum: sum},
			Deps: []*debug.Module{system, staging},
		}},
	})
	want := []shipped{
		{release{"example.test/runc", "v1.5.2"}, []string{"runc"}},
		{release{"example.test/system", "v0.1.0"}, []string{"kelp", "runc"}},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// serveModules lets the go command use a proxy on which every module has the versions v1.5.2 and v1.5.4. The
// proxy fails to list the versions of example.test/broken.
func serveModules(t *testing.T) {
	t.Helper()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		module, file, _ := strings.Cut(r.URL.Path[1:], "/@v/")
		var body string
		switch {
		case module == "example.test/broken" && file == "list":
			w.WriteHeader(http.StatusBadGateway)
		case file == "list":
			body = "v1.5.2\nv1.5.4\n"
		case path.Ext(file) == ".info":
			body = `{"Version": "` + strings.TrimSuffix(file, ".info") + `"}`
		case path.Ext(file) == ".mod":
			body = "module " + module + "\n"
		default:
			w.WriteHeader(http.StatusNotFound)
		}
		_, _ = w.Write([]byte(body))
	}))
	t.Cleanup(proxy.Close)
	t.Setenv("GOPROXY", proxy.URL)
	t.Setenv("GONOSUMDB", "example.test")
	t.Setenv("GOMODCACHE", t.TempDir())
}

func TestReport(t *testing.T) {
	serveModules(t)
	runc := shipped{release{"example.test/runc", "v1.5.2"}, []string{"runc"}}
	current := shipped{release{"example.test/kine", "v1.5.4"}, []string{"kelp"}}
	broken := shipped{release{"example.test/broken", "v1.5.4"}, []string{"kelp"}}
	const listed = "example.test/runc v1.5.2 -> v1.5.4 (in runc)"
	for _, c := range []struct {
		name    string
		modules []shipped
		held    string
		output  string
		failure string
	}{
		{name: "current", modules: []shipped{current}, output: "none needs an upgrade"},
		{name: "outdated", modules: []shipped{current, runc}, output: listed + "\n", failure: "1 of 2 modules"},
		{name: "held", modules: []shipped{runc}, held: "example.test/runc v1.5.4 it is slow", output: listed + ", held: it is slow"},
		{name: "newer than held", modules: []shipped{runc}, held: "example.test/runc v1.5.3 it is slow", output: listed + "\n", failure: "1 of 1"},
		{name: "no answer", modules: []shipped{current, broken}, failure: "502"},
	} {
		t.Run(c.name, func(t *testing.T) {
			held, err := parseHeld(c.held)
			if err != nil {
				t.Fatal(err)
			}
			var out strings.Builder
			err = report(&out, c.modules, held)
			if !strings.Contains(out.String(), c.output) {
				t.Errorf("printed %q, want %q", &out, c.output)
			}
			if c.failure == "" && err != nil {
				t.Error(err)
			}
			if c.failure != "" && (err == nil || !strings.Contains(err.Error(), c.failure)) {
				t.Errorf("got the error %v, want %q", err, c.failure)
			}
		})
	}
}

func TestHeldReleasesHaveReasons(t *testing.T) {
	if _, err := parseHeld(heldText); err != nil {
		t.Error(err)
	}
	if _, err := parseHeld("example.test/runc v1.5.4\n"); err == nil {
		t.Error("a line without a reason was accepted")
	}
}
