package rules

import (
	"go/ast"
	"slices"
	"strings"
	"testing"
)

func TestEveryPackageSaysWhatItIs(t *testing.T) {
	t.Parallel()
	documented := map[string]bool{}
	for _, s := range sources(t) {
		documented[s.dir] = documented[s.dir] || s.ast.Doc != nil
	}
	for dir, ok := range documented {
		if !ok {
			t.Errorf("%s has no package comment: add a doc.go", dir)
		}
	}
}

func TestFilesAreReadInOneSitting(t *testing.T) {
	t.Parallel()
	for _, s := range sources(t) {
		if n := strings.Count(s.text, "\n"); n > 400 && !s.generated() {
			t.Errorf("%s has %d lines: split files of over 400 lines by subject", s.path, n)
		}
	}
}

// exits lists the files that may end the process, with the reason.
var exits = map[string]string{
	"pkg/process/process.go":             "owns the end of the process: klog's exit and the second signal",
	"pkg/internal/disk/diskcall/main.go": "is the main function of the child that checks a disk",
	"tests/internal/hosts/watchdog.go":   "is the main function of the watchdog's process",
}

func TestOnlyMainEndsTheProcess(t *testing.T) {
	t.Parallel()
	ends := []string{"os.Exit", "log.Fatal", "log.Fatalf", "logrus.Fatal", "logrus.Fatalf", "syscall.Exit"}
	for _, s := range sources(t) {
		if s.ast.Name.Name == "main" || exits[s.path] != "" {
			continue
		}
		ast.Inspect(s.ast, func(n ast.Node) bool {
			if f, ok := n.(*ast.FuncDecl); ok && f.Name.Name == "TestMain" {
				return false
			}
			if c, ok := n.(*ast.CallExpr); ok && slices.Contains(ends, callee(c)) {
				t.Errorf("%s calls %s, which skips the shutdown: return an error", s.at(c.Pos()), callee(c))
			}
			return true
		})
	}
}

func callee(c *ast.CallExpr) string {
	if sel, ok := c.Fun.(*ast.SelectorExpr); ok {
		if x, ok := sel.X.(*ast.Ident); ok {
			return x.Name + "." + sel.Sel.Name
		}
	}
	return ""
}

func TestTestsWaitForConditions(t *testing.T) {
	t.Parallel()
	for _, s := range sources(t) {
		if !s.test() && !strings.HasPrefix(s.path, "tests/") {
			continue
		}
		ast.Inspect(s.ast, func(n ast.Node) bool {
			if c, ok := n.(*ast.CallExpr); ok && callee(c) == "time.Sleep" {
				t.Errorf("%s sleeps: wait for a condition with a limit instead", s.at(c.Pos()))
			}
			return true
		})
	}
}

func TestExportedNamesAreDocumented(t *testing.T) {
	t.Parallel()
	for _, s := range sources(t) {
		if s.test() || s.generated() || s.ast.Name.Name == "main" {
			continue
		}
		for _, d := range s.ast.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && f.Name.IsExported() && f.Doc == nil && receiverExported(f) {
				t.Errorf("%s: %s has no doc comment", s.at(f.Pos()), f.Name)
			}
			if g, ok := d.(*ast.GenDecl); ok {
				for _, spec := range g.Specs {
					if ts, ok := spec.(*ast.TypeSpec); ok && ts.Name.IsExported() && g.Doc == nil && ts.Doc == nil {
						t.Errorf("%s: type %s has no doc comment", s.at(ts.Pos()), ts.Name)
					}
				}
			}
		}
	}
}

func receiverExported(f *ast.FuncDecl) bool {
	if f.Recv == nil || len(f.Recv.List) == 0 {
		return true
	}
	e := f.Recv.List[0].Type
	if star, ok := e.(*ast.StarExpr); ok {
		e = star.X
	}
	if index, ok := e.(*ast.IndexExpr); ok {
		e = index.X
	}
	id, ok := e.(*ast.Ident)
	return ok && id.IsExported()
}

func TestPathsComeFromOnePlace(t *testing.T) {
	t.Parallel()
	for _, s := range sources(t) {
		if s.test() || s.dir == "pkg/config" || strings.HasPrefix(s.path, "tests/") {
			continue
		}
		ast.Inspect(s.ast, func(n ast.Node) bool {
			c, ok := n.(*ast.CallExpr)
			if !ok || callee(c) != "filepath.Join" || len(c.Args) == 0 {
				return true
			}
			if sel, ok := c.Args[0].(*ast.SelectorExpr); ok && sel.Sel.Name == "DataDir" {
				t.Errorf("%s joins a path to the data directory: add a field to config.Paths", s.at(c.Pos()))
			}
			return true
		})
	}
}
