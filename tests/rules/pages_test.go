package rules

import (
	"go/ast"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/pages"
)

// pagesOf returns the paths of all pages, relative to docs.
func pagesOf(t *testing.T) []string {
	t.Helper()
	names := []string{"../README.md", "../CONTRIBUTING.md", "../SECURITY.md"}
	for _, pattern := range []string{"*.md", "reference/*.md", "internals/*.md"} {
		files, err := fs.Glob(os.DirFS(filepath.Join(root, "docs")), pattern)
		if err != nil || len(files) == 0 {
			t.Fatalf("found no page %s, %v: this test reads the wrong directory", pattern, err)
		}
		names = append(names, files...)
	}
	return names
}

// languages are the languages of code blocks; sh is for commands.
var languages = []string{"sh", "yaml", "json", "text"}

// blockOf identifies a code block.
type blockOf struct{ page, name string }

func TestCommandsOfPagesAreRun(t *testing.T) {
	t.Parallel()
	readers := readersOfPages(t)
	known := map[blockOf]bool{}
	for _, page := range pagesOf(t) {
		blocks, err := pages.Read(filepath.Join(root, "docs", page))
		if err != nil {
			t.Error(err)
			continue
		}
		for _, b := range blocks {
			is := blockOf{page, b.Name}
			switch {
			case !slices.Contains(languages, b.Language):
				t.Errorf("%s: the language of the code block is %q, want one of %v", b.At(), b.Language, languages)
			case b.Test != "" && known[is]:
				t.Errorf("%s: the page has another block with the name %q", b.At(), b.Name)
			case b.Test != "" && readers[b.Test] == nil:
				t.Errorf("%s: the test %s does not exist", b.At(), b.Test)
			case b.Test != "" && !readers[b.Test][is]:
				t.Errorf("%s: %s does not run this block: it must contain the strings %q and %q, one after the other", b.At(), b.Test, page, b.Name)
			case b.Language == "sh" && b.Test == "" && b.NotRun == "":
				t.Errorf("%s: add a comment above the commands that names the test that runs them, or says why none does", b.At())
			}
			known[is] = true
		}
	}
	for test, read := range readers {
		for b := range read {
			if !known[b] {
				t.Errorf("%s reads the block %q of %s, which does not exist", test, b.name, b.page)
			}
		}
	}
}

// readersOfPages returns all tests with the code blocks that they, or functions they call, read.
func readersOfPages(t *testing.T) map[string]map[blockOf]bool {
	t.Helper()
	packages := map[string]map[string]*function{} // by directory and name
	for _, s := range sources(t) {
		dir := strings.Replace(s.dir, "tests/internal/scenario", "tests/e2e", 1) // the scenarios call that package
		if packages[dir] == nil {
			packages[dir] = map[string]*function{}
		}
		addFunctions(packages[dir], s.ast)
	}
	readers := map[string]map[blockOf]bool{}
	for _, functions := range packages {
		for name := range functions {
			if !strings.HasPrefix(name, "Test") {
				continue
			}
			if readers[name] == nil { // several packages can have a test with this name
				readers[name] = map[blockOf]bool{}
			}
			read(functions, name, readers[name], map[string]bool{})
		}
	}
	return readers
}

func addFunctions(functions map[string]*function, file *ast.File) {
	for _, d := range file.Decls {
		f, ok := d.(*ast.FuncDecl)
		if !ok || f.Body == nil {
			continue
		}
		name := f.Name.Name
		if functions[name] == nil {
			functions[name] = &function{names: map[string]bool{}, blocks: map[blockOf]bool{}}
		}
		functions[name].add(f.Body)
	}
}

// function is what the functions and methods with one name contain.
type function struct {
	names  map[string]bool // identifiers, among them the functions that it calls or hands on
	blocks map[blockOf]bool
}

func (f *function) add(body *ast.BlockStmt) {
	for n := range ast.Preorder(body) {
		switch n := n.(type) {
		case *ast.CallExpr:
			named(n.Args, f.blocks)
		case *ast.CompositeLit:
			named(n.Elts, f.blocks)
		case *ast.Ident:
			f.names[n.Name] = true
		}
	}
}

// read collects the code blocks that a function, or a function that it calls, reads.
func read(functions map[string]*function, name string, found map[blockOf]bool, seen map[string]bool) {
	f := functions[name]
	if f == nil || seen[name] {
		return
	}
	seen[name] = true
	maps.Copy(found, f.blocks)
	for used := range f.names {
		read(functions, used, found, seen)
	}
}

// named finds pairs of adjacent strings with a page and the name of a block.
func named(list []ast.Expr, found map[blockOf]bool) {
	for i := 1; i < len(list); i++ {
		page, name := literal(list[i-1]), literal(list[i])
		if strings.HasSuffix(page, ".md") && name != "" && !strings.HasSuffix(name, ".md") {
			found[blockOf{page, name}] = true
		}
	}
}

func literal(e ast.Expr) string {
	if l, ok := e.(*ast.BasicLit); ok && l.Kind == token.STRING {
		text, _ := strconv.Unquote(l.Value) // the parser has read it
		return text
	}
	return ""
}

func TestIndexNamesEveryPage(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile(filepath.Join(root, "docs", "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, page := range pagesOf(t) {
		if !strings.HasPrefix(page, "..") && page != "README.md" && !strings.Contains(string(text), "]("+page) {
			t.Errorf("docs/README.md has no link to %s", page)
		}
	}
}

var (
	link    = regexp.MustCompile(`\]\(([^)#:\s]*)(?:#([^)\s]*))?\)`)
	heading = regexp.MustCompile(`(?m)^#+ (.*)$`)
	anchor  = regexp.MustCompile(`<a id="([^"]+)">`)
	mark    = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

// Links point to existing files and headings.
func TestLinksResolve(t *testing.T) {
	t.Parallel()
	decisions, err := filepath.Glob(filepath.Join(root, "docs", "internals", "adr", "*.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, page := range pagesOf(t) {
		decisions = append(decisions, filepath.Join(root, "docs", page))
	}
	known := map[string][]string{} // anchors by page
	hasAnchor := func(page, name string) bool {
		if known[page] == nil {
			known[page] = anchors(t, page)
		}
		return slices.Contains(known[page], name)
	}
	for _, file := range decisions {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Error(err)
			continue
		}
		for _, m := range link.FindAllStringSubmatch(string(text), -1) {
			to := file
			if m[1] != "" {
				to = filepath.Join(filepath.Dir(file), m[1])
			}
			if _, err := os.Stat(to); err != nil {
				t.Errorf("%s links to %s, which does not exist", file, m[1])
			} else if m[2] != "" && !hasAnchor(to, m[2]) {
				t.Errorf("%s links to %s, which has no heading %s", file, to, m[2])
			}
		}
	}
}

// anchors returns the anchors of a page: those of its headings, and explicit ones.
func anchors(t *testing.T, file string) []string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var list []string
	for _, m := range heading.FindAllStringSubmatch(string(text), -1) {
		plain := mark.ReplaceAllString(strings.ToLower(m[1]), "")
		list = append(list, strings.ReplaceAll(plain, " ", "-"))
	}
	for _, m := range anchor.FindAllStringSubmatch(string(text), -1) {
		list = append(list, m[1])
	}
	return list
}

var citedTest = regexp.MustCompile(`\bTest[A-Z0-9]\w+`)

func TestCitedTestsExist(t *testing.T) {
	t.Parallel()
	tests := readersOfPages(t)
	decisions, err := fs.Glob(os.DirFS(filepath.Join(root, "docs")), "internals/adr/*.md")
	if err != nil {
		t.Fatal(err)
	}
	const placeholder = "TestName"
	for _, page := range append(pagesOf(t), decisions...) {
		text, err := os.ReadFile(filepath.Join(root, "docs", page))
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range citedTest.FindAllString(string(text), -1) {
			if tests[name] == nil && name != placeholder {
				t.Errorf("%s cites %s, which does not exist", page, name)
			}
		}
	}
}

var namedPage = regexp.MustCompile(`\b(docs/[a-z0-9/-]+\.md)(?:#([a-z0-9-]+))?`)

// The pages and headings that the product names in its messages exist.
func TestPagesInMessagesExist(t *testing.T) {
	t.Parallel()
	found := 0
	for _, s := range sources(t) {
		if !strings.HasPrefix(s.dir, "pkg/") || strings.HasSuffix(s.path, "_test.go") {
			continue
		}
		for n := range ast.Preorder(s.ast) {
			text, isLiteral := n.(*ast.BasicLit)
			if !isLiteral {
				continue
			}
			for _, m := range namedPage.FindAllStringSubmatch(text.Value, -1) {
				found++
				if known := anchors(t, filepath.Join(root, m[1])); m[2] != "" && !slices.Contains(known, m[2]) {
					t.Errorf("%s names %s, but that page has no such heading", s.at(n.Pos()), m[0])
				}
			}
		}
	}
	if found == 0 {
		t.Error("found no message that names a page: this test reads the wrong sources")
	}
}
