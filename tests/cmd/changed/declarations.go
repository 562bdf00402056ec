package main

import (
	"go/ast"
	"go/token"
	"go/types"
	"path"
	"slices"
	"strings"
)

// declaration is a function, type, variable or constant of the scenarios. A method has the name of its
// type, so all users of the type count as its callers.
type declaration struct {
	name       string
	text       string
	uses       []string // the names of other declarations
	isScenario bool
}

type declarations []declaration

func isScenarioSource(file string) bool { return path.Dir(file) == "tests/e2e" && isGoSource(file) }

// parseDeclarations reads the texts of files of one package.
func parseDeclarations(texts ...string) declarations {
	set := token.NewFileSet()
	var files []*ast.File
	for _, text := range texts {
		files = append(files, parse(set, text))
	}
	// The check fails without the imported packages, but still tells local names from global ones.
	info := &types.Info{Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{}}
	config := types.Config{Error: func(error) {}}
	pkg := types.NewPackage("e2e", "e2e")
	_ = types.NewChecker(&config, set, pkg, info).Files(files)

	var all declarations
	for i, file := range files {
		for _, decl := range file.Decls {
			in := set.File(decl.Pos())
			start := in.Offset(decl.Pos())
			text := texts[i][start:max(start, in.Offset(decl.End()))]
			uses := globalNames(decl, info, pkg.Scope())
			for _, name := range declaredNames(decl) {
				isScenario := strings.HasPrefix(text, "func Test") && name != "TestMain"
				all = append(all, declaration{name: name, text: text, uses: uses, isScenario: isScenario})
			}
		}
	}
	return all
}

func declaredNames(decl ast.Decl) []string {
	var names []string
	switch decl := decl.(type) {
	case *ast.FuncDecl:
		if decl.Recv.NumFields() == 0 {
			return []string{decl.Name.Name}
		}
		receiver, _, _ := strings.Cut(types.ExprString(decl.Recv.List[0].Type), "[")
		return []string{strings.TrimPrefix(receiver, "*")}
	case *ast.GenDecl:
		for _, spec := range decl.Specs {
			switch spec := spec.(type) {
			case *ast.TypeSpec:
				names = append(names, spec.Name.Name)
			case *ast.ValueSpec:
				for _, name := range spec.Names {
					names = append(names, name.Name)
				}
			}
		}
	}
	return names
}

// globalNames returns the names in a declaration that can refer to the scope of the package.
func globalNames(decl ast.Decl, info *types.Info, scope *types.Scope) []string {
	var names []string
	selected := map[*ast.Ident]bool{}
	for node := range ast.Preorder(decl) {
		switch node := node.(type) {
		case *ast.SelectorExpr:
			selected[node.Sel] = true
		case *ast.Ident:
			object := info.Uses[node]
			if object == nil {
				object = info.Defs[node]
			}
			isLocal := object != nil && object.Parent() != scope
			if !isLocal && !selected[node] && scope.Lookup(node.Name) != nil {
				names = append(names, node.Name)
			}
		}
	}
	return names
}

// without returns the names of the declarations that the others lack, or have with another text.
func (all declarations) without(others declarations) []string {
	var names []string
	for _, d := range all {
		if !slices.ContainsFunc(others, func(other declaration) bool { return other.text == d.text }) {
			names = append(names, d.name)
		}
	}
	return names
}

// users returns the name, and those of all declarations that use it directly or through others.
func (all declarations) users(name string) []string {
	found := []string{name}
	for i := 0; i < len(found); i++ {
		for _, d := range all {
			if slices.Contains(d.uses, found[i]) && !slices.Contains(found, d.name) {
				found = append(found, d.name)
			}
		}
	}
	return found
}

func (all declarations) scenarios() []string {
	var names []string
	for _, d := range all {
		if d.isScenario {
			names = append(names, d.name)
		}
	}
	return names
}
