package cli

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"strconv"
	"strings"
	"testing"
)

const checkout = "../.."

// codebase contains kelp's packages without tests, by directory. The list of the interface reads
// from it what no function returns, such as routes.
type codebase map[string]*parsedPackage

type parsedPackage struct {
	files     []*ast.File
	constants map[string]ast.Expr
	functions map[string]*ast.FuncDecl // without methods
}

func readCode(t *testing.T) codebase {
	t.Helper()
	code, files := codebase{}, os.DirFS(checkout)
	err := fs.WalkDir(files, "pkg", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") || strings.Contains(name, "/testdata/") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path.Join(checkout, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		dir := path.Dir(name)
		if code[dir] == nil {
			code[dir] = &parsedPackage{constants: map[string]ast.Expr{}, functions: map[string]*ast.FuncDecl{}}
		}
		code[dir].add(file)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return code
}

func (p *parsedPackage) add(file *ast.File) {
	p.files = append(p.files, file)
	for _, d := range file.Decls {
		if f, ok := d.(*ast.FuncDecl); ok && f.Recv == nil {
			p.functions[f.Name.Name] = f
		}
		if g, ok := d.(*ast.GenDecl); ok && g.Tok == token.CONST {
			for _, spec := range g.Specs {
				v := spec.(*ast.ValueSpec)
				for i, value := range v.Values {
					p.constants[v.Names[i].Name] = value
				}
			}
		}
	}
}

func (p *parsedPackage) inspect(do func(ast.Node)) {
	for _, file := range p.files {
		for n := range ast.Preorder(file) {
			do(n)
		}
	}
}

// reach calls do for the nodes below start and in the functions that these name, except those in seen.
func (p *parsedPackage) reach(start ast.Node, seen map[string]bool, do func(ast.Node)) {
	for n := range ast.Preorder(start) {
		do(n)
		if id, ok := n.(*ast.Ident); ok && p.functions[id.Name] != nil && !seen[id.Name] {
			seen[id.Name] = true
			p.reach(p.functions[id.Name], seen, do)
		}
	}
}

// value returns the text of a literal, of a constant of the package or of a sum of these, or "".
func (p *parsedPackage) value(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		if text, err := strconv.Unquote(e.Value); err == nil {
			return text
		}
		return e.Value
	case *ast.Ident:
		return p.value(p.constants[e.Name])
	case *ast.BinaryExpr:
		if x, y := p.value(e.X), p.value(e.Y); e.Op == token.ADD && x != "" && y != "" {
			return x + y
		}
	}
	return ""
}

// field returns the value of a field in a struct literal, or nil.
func field(literal *ast.CompositeLit, name string) ast.Expr {
	for _, e := range literal.Elts {
		if pair, ok := e.(*ast.KeyValueExpr); ok && isIdent(pair.Key, name) {
			return pair.Value
		}
	}
	return nil
}

func isIdent(e ast.Expr, name string) bool {
	id, ok := e.(*ast.Ident)
	return ok && id.Name == name
}

// selected returns Name for an expression x.Name, or "".
func selected(e ast.Expr) string {
	if s, ok := e.(*ast.SelectorExpr); ok {
		return s.Sel.Name
	}
	return ""
}
