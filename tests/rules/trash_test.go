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

// copyDeleters lists the functions that delete an entry of the trash or a backup. Each must receive a Fate and ask
// it, unless the list says why it need not.
var copyDeleters = map[string]string{
	"pkg/volumes/volumedir.Expire":     "",
	"pkg/volumes/leader.forgetExpired": "",
	"pkg/volumes/node.purge":           "a person has run kelp volume purge",
	"pkg/volumes/leader.recordCopy":    "it forgets only the first pass of a backup",
	"pkg/volumes/leader.pruneOne":      "it deletes only what forgetExpired has taken out of the record",
	"pkg/volumes/leader.destroy":       "it deletes only repositories without backups, and those of moves",
}

func TestEachDeleterReceivesFate(t *testing.T) {
	t.Parallel()
	obeys := map[string]bool{} // for each function that deletes, by package and name
	for _, s := range sources(t) {
		if s.test() || !strings.HasPrefix(s.path, "pkg/volumes/") {
			continue
		}
		for _, declaration := range s.ast.Decls {
			f, isFunction := declaration.(*ast.FuncDecl)
			if isFunction && hasNode(f, func(n ast.Node) bool { return deletesCopy(n, s.dir) }) {
				asks := hasNode(f, func(n ast.Node) bool { return selects(n, "Allows") })
				obeys[s.dir+"."+f.Name.Name] = asks && hasNode(f.Type.Params, isFate)
			}
		}
	}
	for name := range obeys {
		if _, isListed := copyDeleters[name]; !isListed {
			t.Errorf("%s deletes a copy of a volume: use Trash.Expire, or let the prune of the leader do it", name)
		}
	}
	for name, exemption := range copyDeleters {
		asksFate, deletes := obeys[name]
		if !deletes {
			t.Errorf("%s deletes no copy: remove it from the list", name)
		} else if exemption == "" && !asksFate {
			t.Errorf("%s must receive a volumedir.Fate, and ask whether that allows the deletion", name)
		}
	}
}

func TestOnlyCopiesDecidesFates(t *testing.T) {
	t.Parallel()
	for _, s := range sources(t) {
		if s.test() || !strings.HasPrefix(s.path, "pkg/") || strings.HasPrefix(s.path, "pkg/volumes/copies/fates") {
			continue
		}
		for n := range ast.Preorder(s.ast) {
			if literal, isLiteral := n.(*ast.CompositeLit); isLiteral && isFate(literal.Type) && len(literal.Elts) > 0 {
				t.Errorf("%s makes up a fate: use the result of copies.Fates", s.at(n.Pos()))
			}
		}
	}
}

func hasNode(root ast.Node, match func(ast.Node) bool) bool {
	for n := range ast.Preorder(root) {
		if match(n) {
			return true
		}
	}
	return false
}

func selects(n ast.Node, name string) bool {
	selector, isSelector := n.(*ast.SelectorExpr)
	return isSelector && selector.Sel.Name == name
}

func isFate(n ast.Node) bool {
	name, isName := n.(*ast.Ident)
	return isName && name.Name == "Fate" || selects(n, "Fate")
}

// deletesCopy reports whether a node purges an entry, forgets a backup, or orders the deletion of backups.
func deletesCopy(n ast.Node, dir string) bool {
	switch n := n.(type) {
	case *ast.CallExpr:
		return calledMethod(n) == "Purge"
	case *ast.AssignStmt:
		field, isField := n.Lhs[0].(*ast.SelectorExpr)
		return isField && field.Sel.Name == "Forgotten" && dir != "pkg/volumes/node" // there, it is a field of an entry
	case *ast.SelectorExpr:
		owner, isName := n.X.(*ast.Ident)
		isOrder := isName && owner.Name == "job" && dir == "pkg/volumes/leader"
		return isOrder && slices.Contains([]string{"Prune", "Destroy", "Purge"}, n.Sel.Name)
	}
	return false
}

// calledMethod returns the name of the function or method that a node calls, or "".
func calledMethod(n ast.Node) string {
	name := calledName(n)
	return name[strings.LastIndex(name, ".")+1:]
}
