package cli

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/kelp-project/kelp/pkg/config"
)

func TestLeaveNamesVolumesAndOwnManifests(t *testing.T) {
	t.Parallel()
	paths := config.Config{DataDir: t.TempDir()}.Paths()
	if text := staysBehind(paths); text != "" {
		t.Errorf("without any: %q", text)
	}
	if err := os.CopyFS(paths.DataDir, fstest.MapFS{
		"storage/pvc-1_default_db/file": {}, "server/manifests/shop.yaml": {}, "server/manifests/coredns.yaml": {}, "server/manifests/.applied.json": {},
	}); err != nil {
		t.Fatal(err)
	}
	text := staysBehind(paths)
	for name, want := range map[string]bool{"pvc-1_default_db": true, "shop.yaml": true, "coredns.yaml": false, ".applied.json": false} {
		if strings.Contains(text, name) != want {
			t.Errorf("%s is listed: %t, in %q", name, !want, text)
		}
	}
}
