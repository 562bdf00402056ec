package images

import (
	"os"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/tests/need"
)

func TestPodmanImportsThePackagedImages(t *testing.T) {
	t.Parallel()
	need.Programs(t, "podman")
	need.Privileges(t)
	needEmbeddedImages(t)
	dir, err := os.MkdirTemp("", "podman") // it rejects long paths
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	s := podman{flags: []string{"--root", dir + "/root", "--runroot", dir + "/run", "--tmpdir", dir + "/tmp", "--network-config-dir", dir, "--storage-driver=vfs"}}
	if err := New(config.Default()).importEmbedded(t.Context(), s); err != nil {
		t.Fatal(err)
	}
	if have, err := s.digests(t.Context()); err != nil || len(have) != len(Names) {
		t.Errorf("the store has %v, %v; want %v", have, err, Names)
	}
	if _, err := s.load(t.Context(), strings.NewReader("no archive")); err == nil {
		t.Error("an invalid archive was imported")
	}
}
