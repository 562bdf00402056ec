package rules

import (
	"go/ast"
	"path"
	"strings"
)

// declarations are the functions, methods and variables of the repository, by package and name.
type declarations map[string][]ast.Node

// subtests returns all tests with the names of the subtests that they, or functions they use, run.
func subtests(all []source) map[string]map[string]bool {
	declared := declarations{}
	tests := map[string]map[string]bool{}
	for _, s := range all {
		declared.add(s)
	}
	for _, s := range all {
		for _, d := range s.ast.Decls {
			f, ok := d.(*ast.FuncDecl)
			if !ok || !s.test() || !strings.HasPrefix(f.Name.Name, "Test") {
				continue
			}
			if tests[f.Name.Name] == nil {
				tests[f.Name.Name] = map[string]bool{}
			}
			declared.collect(path.Base(s.dir), f.Name.Name, tests[f.Name.Name], map[string]bool{})
		}
	}
	return tests
}

func (d declarations) add(s source) {
	prefix := path.Base(s.dir) + "."
	ast.Inspect(s.ast, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			d[prefix+n.Name.Name] = append(d[prefix+n.Name.Name], n)
			return false
		case *ast.ValueSpec:
			d[prefix+n.Names[0].Name] = append(d[prefix+n.Names[0].Name], n)
			return false
		}
		return true
	})
}

// collect adds the names of subtests in a declaration, and in those that it uses, to found.
func (d declarations) collect(pkg, name string, found, seen map[string]bool) {
	key := pkg + "." + name
	if seen[key] {
		return
	}
	seen[key] = true
	for _, declaration := range d[key] {
		ast.Inspect(declaration, func(n ast.Node) bool {
			found[subtestName(n)] = true
			switch n := n.(type) {
			case *ast.Ident:
				d.collect(pkg, n.Name, found, seen)
			case *ast.SelectorExpr:
				if x, ok := n.X.(*ast.Ident); ok && strings.HasSuffix(x.Name, "test") { // a shared suite
					d.collect(x.Name, n.Sel.Name, found, seen)
				}
			}
			return true
		})
	}
}

// subtestName returns the name in a call of Run or in a row of a table, or "".
func subtestName(n ast.Node) string {
	switch n := n.(type) {
	case *ast.CallExpr:
		if strings.HasSuffix(callee(n), ".Run") && len(n.Args) == 2 {
			return literal(n.Args[0])
		}
	case *ast.CompositeLit:
		if n.Type == nil && len(n.Elts) > 1 {
			return literal(n.Elts[0])
		}
	case *ast.KeyValueExpr:
		if key, ok := n.Key.(*ast.Ident); ok && key.Name == "name" {
			return literal(n.Value)
		}
		return literal(n.Key)
	}
	return ""
}
