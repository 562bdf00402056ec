package network

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/fsnotify/fsnotify"

	"github.com/kelp-project/kelp/pkg/config"
)

// containerd loads the directory when a file is written or renamed, but not when one is created.
func TestContainerdLoadsTheConflist(t *testing.T) {
	t.Parallel()
	cfg := config.Default()
	cfg.DataDir = t.TempDir()
	dir := cfg.Paths().CNIConf
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	w, err := fsnotify.NewWatcher()
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	if err := w.Add(dir); err != nil {
		t.Fatal(err)
	}
	n := New(cfg, Inputs{NFTables: true})
	for _, node := range []Node{{PodCIDRs: prefixes("10.42.0.0/24"), MTU: 1450}, {PodCIDRs: prefixes("10.42.0.0/24"), MTU: 1400}} {
		if err := n.writeConflist(node); err != nil {
			t.Fatal(err)
		}
		loaded := false
		for !loaded {
			select {
			case e := <-w.Events:
				if e.Has(fsnotify.Write) {
					t.Errorf("containerd would load an incomplete file at %s", e)
				}
				loaded = e.Has(fsnotify.Rename)
			case <-time.After(5 * time.Second):
				t.Fatal("containerd would not notice the file")
			}
		}
		left, err := os.ReadDir(dir)
		if err != nil || len(left) != 1 || left[0].Name() != conflistName {
			t.Errorf("the directory contains %v, %v", left, err)
		}
	}
	before, err := os.Stat(filepath.Join(dir, conflistName))
	if err != nil {
		t.Fatal(err)
	}
	if err := n.writeConflist(Node{PodCIDRs: prefixes("10.42.0.0/24"), MTU: 1400}); err != nil {
		t.Fatal(err)
	}
	if after, err := os.Stat(filepath.Join(dir, conflistName)); err != nil || !os.SameFile(before, after) {
		t.Errorf("an unchanged file was written again: %v", err)
	}
	// Old versions of kelp used another mode.
	if err := os.Chmod(filepath.Join(dir, conflistName), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := n.writeConflist(Node{PodCIDRs: prefixes("10.42.0.0/24"), MTU: 1400}); err != nil {
		t.Fatal(err)
	}
	if got := modeOf(filepath.Join(dir, conflistName)); got != 0o600 {
		t.Errorf("the file's mode is %o", got)
	}
}
