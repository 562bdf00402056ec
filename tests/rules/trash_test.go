package rules

import (
	"go/ast"
	"slices"
	"strings"
	"testing"
)

// treeDeleters lists the files that know the directories of volumes and delete a tree, with what it is.
var treeDeleters = map[string]string{
	"pkg/volumes/volumedir/tree.go":    "the mechanism",
	"pkg/volumes/volumedir/trash.go":   "entries of the trash",
	"pkg/volumes/volumedir/discard.go": "a deleted claim's volume on a disk that has no room for an entry",
	"pkg/volumes/volumedir/standby.go": "snapshots that a newer standby copy has replaced, or that the trash has",
	"pkg/volumes/volumedir/clean.go":   "copies that were never swapped in",
}

func TestOnlyTrashDeletesDataOfVolumes(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for _, s := range sources(t) {
		knowsVolumes := s.dir == "pkg/volumes/volumedir" || slices.Contains(s.imports(), "pkg/volumes/volumedir") || strings.Contains(s.text, ".LocalStorage")
		if s.test() || !strings.HasPrefix(s.path, "pkg/") || !knowsVolumes {
			continue
		}
		ast.Inspect(s.ast, func(n ast.Node) bool {
			name, ok := n.(*ast.Ident)
			if !ok || !slices.Contains([]string{"RemoveAll", "removeTree", "deleteTree"}, name.Name) {
				return true
			}
			seen[s.path] = true
			if treeDeleters[s.path] == "" {
				t.Errorf("%s uses %s: use volumedir's Discard, so that the data survives if the reason is wrong", s.at(name.Pos()), name.Name)
			}
			return true
		})
	}
	for path := range treeDeleters {
		if !seen[path] {
			t.Errorf("%s deletes no tree: remove it from the list", path)
		}
	}
}
