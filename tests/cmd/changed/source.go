package main

import (
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/kelp-project/kelp/tests/internal/claims"
)

const module = "github.com/kelp-project/kelp"

var (
	embedDirective = regexp.MustCompile(`(?m)^\s*//go:embed (.*)`)
	embedPattern   = regexp.MustCompile("\"[^\"]+\"|`[^`]+`|\\S+")
	fileName       = regexp.MustCompile(`^\w.*\.\w+$`)
	// outsideModule matches the paths that are in no package of kelp's module.
	outsideModule = regexp.MustCompile(`^scripts/modules/|(^|/)(testdata/|[._])`)
)

// source is the Go code of the working tree. It is parsed here, because go list needs all modules, and
// sees only one set of build tags.
type source struct {
	packages  map[string]*goPackage // by directory
	scenarios declarations
}

// goPackage has the inputs of a package and of its unit tests.
type goPackage struct {
	hasTests bool
	imports  []string // directories
	embeds   []string // patterns, from the top of the repository
	named    []string // patterns for the strings of its tests that look like paths
}

func isGoSource(file string) bool {
	return strings.HasSuffix(file, ".go") && !outsideModule.MatchString(file)
}

func isTest(file string) bool { return strings.HasSuffix(file, "_test.go") }

func readSource(repo checkout) (source, error) {
	files, err := repo.list("ls-files", "--cached", "--others", "--exclude-standard")
	if err != nil {
		return source{}, err
	}
	s := source{packages: map[string]*goPackage{}}
	var scenarios []string
	for _, file := range files {
		if !isGoSource(file) {
			continue
		}
		text, err := repo.read(file)
		if err != nil {
			return source{}, err
		}
		if isScenarioSource(file) {
			scenarios = append(scenarios, text)
		}
		// A deleted file does not match, nor does a test with the build tag of another step.
		isUnitTest, _ := build.Default.MatchFile(repo.path(path.Dir(file)), path.Base(file))
		if text != "" && (!isTest(file) || isUnitTest) {
			s.add(file, text)
		}
	}
	s.scenarios = parseDeclarations(scenarios...)
	return s, nil
}

// parse returns as much of a file as is valid. Lint and the compiler report the mistakes.
func parse(set *token.FileSet, text string) *ast.File {
	parsed, _ := parser.ParseFile(set, "", text, parser.SkipObjectResolution|parser.AllErrors)
	return parsed
}

func (s source) add(file, text string) {
	dir := path.Dir(file)
	if s.packages[dir] == nil {
		s.packages[dir] = &goPackage{}
	}
	p := s.packages[dir]
	parsed := parse(token.NewFileSet(), text)
	for _, spec := range parsed.Imports {
		imported := strings.Trim(spec.Path.Value, "\"`")
		if claims.Within(imported, module) {
			p.imports = append(p.imports, path.Join(".", strings.TrimPrefix(imported, module)))
		}
	}
	if isTest(file) {
		p.hasTests = true
		p.named = append(p.named, namedPaths(dir, parsed)...)
		return
	}
	for _, directive := range embedDirective.FindAllStringSubmatch(text, -1) {
		for _, pattern := range embedPattern.FindAllString(directive[1], -1) {
			p.embeds = append(p.embeds, path.Join(dir, strings.TrimPrefix(strings.Trim(pattern, "\"`"), "all:")))
		}
	}
}

// namedPaths returns the paths that the strings of a test can stand for. A test may append a string to
// another directory than its own, so the name of a file also counts from the top of the repository.
func namedPaths(dir string, test *ast.File) []string {
	var paths []string
	for node := range ast.Preorder(test) {
		literal, ok := node.(*ast.BasicLit)
		if !ok || literal.Kind != token.STRING {
			continue
		}
		text, _ := strconv.Unquote(literal.Value) // an invalid string names nothing
		fromTop := strings.TrimLeft(text, "./")
		if strings.HasPrefix(text, "../") && fromTop != "" {
			paths = append(paths, path.Join(dir, text))
		}
		if fromTop != text && fileName.MatchString(fromTop) {
			paths = append(paths, fromTop)
		}
	}
	return paths
}

// owner returns the directory of the package to which a file belongs, or "". The file is compiled if
// the importers of that package get it, too.
func (s source) owner(file string) (dir string, compiled bool) {
	if isGoSource(file) {
		return path.Dir(file), !isTest(file)
	}
	nearest := ""
	for dir := file; dir != "."; {
		dir = path.Dir(dir)
		p := s.packages[dir]
		if p == nil {
			continue
		}
		isCOrAssembly := dir == path.Dir(file) && slices.Contains([]string{".c", ".h", ".s"}, path.Ext(file))
		if isCOrAssembly || matches(file, p.embeds) {
			return dir, true
		}
		if nearest == "" && dir != "." {
			nearest = dir
		}
	}
	return nearest, false
}

// matches reports whether a pattern matches the file, or a directory above it.
func matches(file string, patterns []string) bool {
	for ; file != "."; file = path.Dir(file) {
		for _, pattern := range patterns {
			if matched, _ := path.Match(pattern, file); matched { // an invalid pattern matches nothing
				return true
			}
		}
	}
	return false
}
