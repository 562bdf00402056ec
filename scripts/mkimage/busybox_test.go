package main

import (
	"bytes"
	"cmp"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/kelp-project/kelp/tests/need"
)

func TestWgetAcceptsTimeout(t *testing.T) {
	source := cmp.Or(os.Getenv("BUSYBOX"), "/bin/busybox") // as in scripts/images
	need.Programs(t, source)
	file, err := readBusyBox(source + ":/bin/busybox")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	busybox := filepath.Join(dir, "busybox")
	if err := os.WriteFile(busybox, file.Data, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("busybox", filepath.Join(dir, "wget")); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, r.UserAgent()+r.Header.Get("First")+r.Header.Get("Second"))
	}))
	defer server.Close()
	// The other options show that the neighbors in both tables still work.
	const others = " -t 1 -nv -U a --header First:b --header Second:c --no-parent -qO- "
	for _, program := range []string{"wget", "./wget", "./busybox wget"} {
		for _, timeout := range []string{"", "-T 900", "-T900", "-qT900", "--timeout=900", "--timeout 900"} {
			cmd := exec.CommandContext(t.Context(), busybox, "sh", "-c", program+" "+timeout+others+server.URL)
			cmd.Dir = dir
			cmd.Env = []string{"PATH=" + dir}
			if out, err := cmd.CombinedOutput(); err != nil || string(out) != "abc" {
				t.Errorf("%s %s: %v, %.80q", program, timeout, err, out)
			}
		}
	}
}

func TestBusyBoxWithTimeoutsIsUnchanged(t *testing.T) {
	program := []byte("^cqSO:o:P:Y:U:T:+t:n::\x00-1\x00user-agent\x00\x01Utimeout\x00\x01Tno-host-directories\x00\x00\xf0no-parent\x00\x00\xf0\x00")
	if got, err := acceptWgetTimeout(program); err != nil || !bytes.Equal(got, program) {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestUnknownBusyBoxIsRefused(t *testing.T) {
	if _, err := acceptWgetTimeout([]byte("^cqSO:P:Y:U:T:+t:n::\x00-1\x00")); err == nil {
		t.Error("the image would get a wget that may crash")
	}
}
