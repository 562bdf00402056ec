// Package scripts tests the scripts that build kelp.
package scripts

import (
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/need"
)

// toolchainModule returns a small Go toolchain as a module, and its checksum in the format of go.sum.
func toolchainModule(t *testing.T, version string) (archive []byte, sum string) {
	t.Helper()
	var packed bytes.Buffer
	w, hashes := zip.NewWriter(&packed), sha256.New()
	files := map[string]string{
		"bin/go":              "#!/bin/sh\necho go1.99.1\n",
		"pkg/tool/linux/link": "#!/bin/sh\n",
		"src/_go.mod":         "module std\n",
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		path := "golang.org/toolchain@" + version + "/" + name
		f, err := w.Create(path)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprint(f, files[name])
		fmt.Fprintf(hashes, "%x  %s\n", sha256.Sum256([]byte(files[name])), path)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return packed.Bytes(), "h1:" + base64.StdEncoding.EncodeToString(hashes.Sum(nil))
}

func TestToolchainIsDownloadedIfGoIsOld(t *testing.T) {
	t.Parallel()
	need.Programs(t, "bash", "busybox", "curl", "dpkg", "openssl")
	arch, err := exec.CommandContext(t.Context(), "dpkg", "--print-architecture").Output()
	if err != nil {
		t.Fatal(err)
	}
	version := "v0.0.1-go1.99.1.linux-" + strings.TrimSpace(string(arch))
	archive, sum := toolchainModule(t, version)
	downloads := 0
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/golang.org/toolchain/@v/"+version+".zip" {
			http.NotFound(w, r)
			return
		}
		downloads++
		_, _ = w.Write(archive)
	}))
	defer proxy.Close()

	dir, old := t.TempDir(), t.TempDir()
	script, err := os.ReadFile("toolchain")
	if err != nil {
		t.Fatal(err)
	}
	write := func(path, text string) {
		t.Helper()
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	write(filepath.Join(dir, "scripts", "toolchain"), string(script))
	write(filepath.Join(dir, "go.mod"), "module example.test\n\ngo 1.99.1\n")
	write(filepath.Join(old, "go"), "#!/bin/sh\necho go1.19.8\n")
	run := func(sum string) (string, error) {
		write(filepath.Join(dir, "scripts", "toolchain.sum"), "golang.org/toolchain "+version+" "+sum+"\n")
		cmd := exec.CommandContext(t.Context(), filepath.Join(dir, "scripts", "toolchain"))
		cmd.Env = []string{"PATH=" + filepath.Join(dir, ".build", "go", "bin") + ":" + old + ":" + os.Getenv("PATH"), "GOPROXY=" + proxy.URL + ",direct"}
		out, err := cmd.CombinedOutput()
		return string(out), err
	}

	if out, err := run("h1:" + strings.Repeat("A", 43) + "="); err == nil || !strings.Contains(out, "has the checksum "+sum) {
		t.Errorf("a wrong checksum: %v\n%s", err, out)
	}
	if left, err := filepath.Glob(filepath.Join(dir, ".build", "*")); err != nil || len(left) > 0 {
		t.Errorf("after a wrong checksum, there are %v, %v", left, err)
	}
	if out, err := run(sum); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for name, executable := range map[string]bool{"bin/go": true, "pkg/tool/linux/link": true, "src/go.mod": false} {
		info, err := os.Stat(filepath.Join(dir, ".build", "go", name))
		if err != nil || executable && info.Mode()&0o100 == 0 {
			t.Errorf("%s: %v, %v", name, info, err)
		}
	}
	if out, err := run(sum); err != nil || out != "" || downloads != 2 {
		t.Errorf("with the new Go in PATH: %v, %d downloads\n%s", err, downloads, out)
	}
}

func TestToolchainHasChecksums(t *testing.T) {
	t.Parallel()
	mod, err := os.ReadFile("../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	sums, err := os.ReadFile("toolchain.sum")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(mod), "\ngo ")
	toolchain, _, _ := strings.Cut(rest, "\n")
	for _, arch := range []string{"amd64", "arm64"} {
		if want := "golang.org/toolchain v0.0.1-go" + toolchain + ".linux-" + arch + " h1:"; !strings.Contains(string(sums), want) {
			t.Errorf("toolchain.sum lacks %s: see \"Prepare a release\" in docs/internals/releasing.md", want)
		}
	}
}
