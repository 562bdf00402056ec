package rules

import (
	"go/ast"
	"go/build/constraint"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/claims"
)

// scenarioFiles returns the file of each scenario, with any build tags.
func scenarioFiles(t *testing.T) map[string]source {
	t.Helper()
	files := map[string]source{}
	for _, s := range sources(t) {
		for _, d := range s.ast.Decls {
			f, ok := d.(*ast.FuncDecl)
			if ok && s.dir == "tests/e2e" && f.Recv == nil && strings.HasPrefix(f.Name.Name, "Test") {
				files[f.Name.Name] = s
			}
		}
	}
	delete(files, "TestMain")
	return files
}

// productImports returns the packages of pkg and cmd, each with the imports of its files that are no tests.
func productImports(t *testing.T) map[string][]string {
	t.Helper()
	imports := map[string][]string{}
	for _, s := range sources(t) {
		if !s.test() && claims.Within(s.dir, "pkg", "cmd") {
			imports[s.dir] = append(imports[s.dir], s.imports()...)
		}
	}
	return imports
}

func TestEveryScenarioSaysWhatItIsAbout(t *testing.T) {
	t.Parallel()
	table := claims.Kelp()
	for name, file := range scenarioFiles(t) {
		claim, _ := table.Scenario(name)
		if len(claim.Packages)+len(claim.Files) == 0 {
			t.Errorf("%s: %s claims nothing: add its packages or files to tests/internal/claims", file.path, name)
		}
		first, _, _ := strings.Cut(file.text, "\n")
		tags, err := constraint.Parse(first)
		if err != nil {
			t.Errorf("%s does not begin with its build tags: %v", file.path, err)
			continue
		}
		if claim.Command == "" && !tags.Eval(func(tag string) bool { return tag == "e2e" }) {
			t.Errorf("%s: make test-changed cannot run %s with the tags %s: give its claim a Command", file.path, name, tags)
		}
	}
}

func TestEveryPackageHasAScenario(t *testing.T) {
	t.Parallel()
	table := claims.Kelp()
	covered := slices.Concat(table.CoveredByAll, table.NotShipped)
	for _, claim := range table.Scenarios {
		if claim.Command == "" {
			covered = append(covered, claim.Packages...)
		}
	}
	for dir := range productImports(t) {
		if !slices.Contains(covered, dir) {
			t.Errorf("make test-changed has no scenario for %s: in tests/internal/claims, add it to a scenario without a Command, or to coveredByAll", dir)
		}
	}
}

func TestPackagesThatNeedNoScenarioAreNotShipped(t *testing.T) {
	t.Parallel()
	imports := productImports(t)
	shipped := map[string]bool{}
	var ship func(dir string)
	ship = func(dir string) {
		if shipped[dir] {
			return
		}
		shipped[dir] = true
		for _, imported := range imports[dir] {
			ship(imported)
		}
	}
	for dir := range imports {
		if claims.Within(dir, "cmd") {
			ship(dir)
		}
	}
	for _, dir := range claims.Kelp().NotShipped {
		if shipped[dir] {
			t.Errorf("a program in cmd has %s: in tests/internal/claims, move it from notShipped to a scenario", dir)
		}
	}
}

func TestClaimsNameExistingScenariosOnce(t *testing.T) {
	t.Parallel()
	unclaimed := scenarioFiles(t)
	for _, claim := range claims.Kelp().Scenarios {
		if _, found := unclaimed[claim.Name]; !found {
			t.Errorf("tests/internal/claims has %s twice, or tests/e2e lacks it", claim.Name)
		}
		delete(unclaimed, claim.Name)
	}
}

func TestClaimsNameExistingPaths(t *testing.T) {
	t.Parallel()
	table := claims.Kelp()
	packages := slices.Concat(table.CoveredByAll, table.NotShipped)
	files := slices.Clone(table.WithoutScenario)
	for _, claim := range slices.Concat(table.Scenarios, table.Suites, table.Readers) {
		packages = append(packages, claim.Packages...)
		files = append(files, claim.Files...)
	}
	for _, reader := range table.Readers {
		files = append(files, reader.Name)
	}
	existing := productImports(t)
	for _, dir := range packages {
		if _, found := existing[dir]; !found {
			t.Errorf("tests/internal/claims has %s, which is not a package in pkg or cmd", dir)
		}
	}
	for _, file := range files {
		if _, err := os.Stat(filepath.Join(root, file)); err != nil || file != filepath.Clean(file) {
			t.Errorf("tests/internal/claims has %s, which does not exist or is not a clean path", file)
		}
	}
}

func TestClaimsNameExistingTargets(t *testing.T) {
	t.Parallel()
	makefile, err := os.ReadFile(filepath.Join(root, "Makefile"))
	if err != nil {
		t.Fatal(err)
	}
	table := claims.Kelp()
	for _, claim := range slices.Concat(table.Scenarios, table.Suites) {
		target, _, _ := strings.Cut(strings.TrimPrefix(claim.Command, "make "), " ")
		if claim.Command != "" && !strings.Contains(string(makefile), "\n"+target+":") {
			t.Errorf("tests/internal/claims has %q for %s, but the Makefile lacks that target", claim.Command, claim.Name)
		}
	}
}

// featureRow matches a row of the design's table: the feature, its packages and its scenarios.
var featureRow = regexp.MustCompile(`(?m)^\| (.*) \| (.*) \| (.*) \|$`)

func TestFeaturesOfTheDesignAgreeWithClaims(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile(filepath.Join(root, "docs/internals/design.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "\n## Find the code of a feature\n")
	section, _, _ = strings.Cut(section, "\n## ")
	rows := featureRow.FindAllStringSubmatch(strings.ReplaceAll(section, "`", ""), -1)
	if len(rows) < 2 {
		t.Fatal("docs/internals/design.md lacks the table of features")
	}
	for _, row := range rows[1:] {
		checkFeature(t, row[1], strings.Split(row[2], ", "), strings.Split(row[3], ", "))
	}
}

func checkFeature(t *testing.T, feature string, packages, scenarios []string) {
	t.Helper()
	var claimed []string
	for _, name := range scenarios {
		claim, _ := claims.Kelp().Scenario(name)
		if !slices.ContainsFunc(packages, func(dir string) bool { return slices.Contains(claim.Packages, "pkg/"+dir) }) {
			t.Errorf("docs/internals/design.md, row %q: %s claims none of its packages", feature, name)
		}
		claimed = append(claimed, claim.Packages...)
	}
	for _, dir := range packages {
		if !slices.Contains(claimed, "pkg/"+dir) {
			t.Errorf("docs/internals/design.md, row %q: none of its scenarios claims pkg/%s", feature, dir)
		}
	}
}
