package leader

import (
	"os"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/volumes/restic/restictest"
)

// linkProgram creates or replaces a link among the programs of a node.
func (w *world) linkProgram(node, name, target string) {
	target, err := filepath.Abs(target)
	must(w.t, err)
	link := filepath.Join(w.machines[node].Paths.Bin, name)
	must(w.t, os.MkdirAll(filepath.Dir(link), 0o700))
	must(w.t, os.RemoveAll(link))
	must(w.t, os.Symlink(target, link))
}

// linkQuickRestic gives a node a restic whose command init takes no time.
func (w *world) linkQuickRestic(node, program string) {
	w.linkProgram(node, "restic-real", program)
	w.linkProgram(node, "restic", "testdata/restic")
}

// useRealInit gives a node the shipped restic itself, which also runs the real command init.
func (w *world) useRealInit(node string) {
	w.linkProgram(node, "restic", restictest.Shipped(w.t))
}
