package rules

import (
	"go/ast"
	"go/build/constraint"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/need"
)

// testRun is a go test command of the Makefile.
type testRun struct {
	packages []string // directories from the root; with /... at the end, also those below
	tags     []string
	names    *regexp.Regexp
}

// parseTestRun parses the arguments of go test.
func parseTestRun(args []string) testRun {
	r, dir := testRun{names: regexp.MustCompile("")}, "."
	for i, arg := range args {
		name, value, _ := strings.Cut(arg, "=")
		switch {
		case name == "-C":
			dir = args[i+1]
		case name == "-tags":
			r.tags = strings.Split(value, ",")
		case name == "-run":
			r.names = regexp.MustCompile(strings.Trim(value, "'"))
		case strings.HasPrefix(arg, "./"):
			r.packages = append(r.packages, path.Join(dir, arg))
		}
	}
	if len(r.packages) == 0 {
		r.packages = []string{dir}
	}
	return r
}

func (r testRun) runs(s source, test string) bool {
	first, _, _ := strings.Cut(s.text, "\n")
	if tags, err := constraint.Parse(first); err == nil && !tags.Eval(func(tag string) bool { return slices.Contains(r.tags, tag) }) {
		return false
	}
	return r.names.MatchString(test) && slices.ContainsFunc(r.packages, func(p string) bool {
		above, all := strings.CutSuffix(p, "...")
		return p == s.dir || all && strings.HasPrefix(s.dir+"/", above)
	})
}

// tierRuns returns the go test commands of the tiers.
func tierRuns(t *testing.T) (runs []testRun) {
	t.Helper()
	makefile, err := os.ReadFile(filepath.Join(root, "Makefile"))
	if err != nil {
		t.Fatal(err)
	}
	args := []string{"--dry-run", "-C", root}
	for _, m := range regexp.MustCompile(`(?m)^\w+_STEPS := (.*)`).FindAllSubmatch(makefile, -1) {
		args = append(args, strings.Fields(string(m[1]))...)
	}
	dryRun := exec.Command("make", args...)
	dryRun.Env = []string{"PATH=" + os.Getenv("PATH")} // without variables that select tests
	out, err := dryRun.Output()
	if err != nil {
		t.Fatalf("make %v: %v", args, err)
	}
	for line := range strings.Lines(string(out)) {
		line = strings.Replace(line, "go run ./tests/cmd/suite ", "go test -C tests/e2e ", 1)
		if rest, found := strings.CutPrefix(line, "go test "); found && !strings.Contains(rest, "-short") {
			runs = append(runs, parseTestRun(strings.Fields(rest)))
		}
	}
	return runs
}

// A test that no target runs stops passing without notice.
func TestEveryTestIsInATier(t *testing.T) {
	t.Parallel()
	need.Programs(t, "make")
	runs := tierRuns(t)
	for _, s := range sources(t) {
		for _, d := range s.ast.Decls {
			f, ok := d.(*ast.FuncDecl)
			if !ok || !s.test() || f.Name.Name == "TestMain" || !strings.HasPrefix(f.Name.Name, "Test") && !strings.HasPrefix(f.Name.Name, "Fuzz") {
				continue
			}
			if !slices.ContainsFunc(runs, func(r testRun) bool { return r.runs(s, f.Name.Name) }) {
				t.Errorf("%s: no tier runs %s: add its package or build tag to a step in the Makefile", s.at(f.Pos()), f.Name)
			}
		}
	}
}
