package reload

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
)

func TestEachDirectoryIsSearchedForSkippedFiles(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	file := filepath.Join(root, "config.yaml")
	cfg := config.Default()
	cfg.DataDir = root
	cfg.Containerd.Registries = filepath.Join(root, "registries.yaml")
	cfg.Containerd.ConfigDir = filepath.Join(root, "containerd")
	cfg.Kubelet.ConfigDir = filepath.Join(root, "kubelet")
	skipped := map[string]bool{filepath.Join(root, "config.yml"): true, filepath.Join(root, "registries.yml"): true}
	for _, dir := range []string{config.DropIns(file), cfg.Containerd.ConfigDir, cfg.Kubelet.ConfigDir, cfg.Paths().Manifests, cfg.Paths().Charts, cfg.Paths().Images} {
		skipped[filepath.Join(dir, "input.txt")] = true
	}
	for path := range skipped {
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, nil, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	tracker := health.NewTracker("test")
	health.Report(tracker.Context(t.Context()), health.InputIgnored, unreadInputs(file, cfg))
	for _, p := range tracker.Problems() {
		delete(skipped, p.Object)
	}
	if len(skipped) > 0 {
		t.Errorf("no problem names %v", skipped)
	}
}
