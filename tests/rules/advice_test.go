package rules

import (
	"go/ast"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/advice"
)

// adviceText returns the text of an expression, with X for what is not constant.
func adviceText(n ast.Node) string {
	words := func(list []ast.Expr) string {
		var all []string
		for _, e := range list {
			all = append(all, adviceText(e))
		}
		return strings.Join(all, " ")
	}
	switch n := n.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(n.Value) // numbers have none
		return text
	case *ast.BinaryExpr:
		return adviceText(n.X) + adviceText(n.Y)
	case *ast.CompositeLit:
		return words(n.Elts)
	case *ast.CallExpr:
		switch calledName(n) {
		case "Command":
			return words(n.Args)
		case "Kubectl":
			return "kelp kubectl " + words(n.Args[1:])
		}
	}
	return "X"
}

// calledName returns the name of the function that a node calls in its own package or in package suggest.
func calledName(n ast.Node) string {
	call, ok := n.(*ast.CallExpr)
	if !ok {
		return ""
	}
	return strings.TrimPrefix(types.ExprString(call.Fun), "suggest.")
}

// givesAdvice reports whether the doctor prints the commands of a file.
func givesAdvice(s source) bool {
	dirs := []string{"pkg/admin/doctor/", "pkg/admin/checks/", "pkg/admin/explain/", "pkg/admin/issue/", "pkg/admin/judge/", "pkg/admin/observe/", "pkg/admin/internal/suggest/", "pkg/health/"}
	return !s.test() && slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(s.path, dir) })
}

func TestEachSuggestedCommandHasScenario(t *testing.T) {
	t.Parallel()
	all, suggested := sources(t), map[string]string{}
	for _, s := range all {
		if !givesAdvice(s) {
			continue
		}
		for n := range ast.Preorder(s.ast) {
			text := adviceText(n)
			if text == "X" {
				continue
			}
			kinds := advice.Kinds(text)
			if calledName(n) == "Command" && len(kinds) == 0 {
				t.Errorf("%s suggests %q: add its program to tests/internal/advice/commands.go", s.at(n.Pos()), text)
			}
			for _, kind := range kinds {
				suggested[kind] = s.at(n.Pos())
			}
		}
	}
	listed := slices.Concat(slices.AppendSeq(slices.Collect(maps.Values(advice.Tested)), maps.Values(advice.Untested))...)
	for kind, at := range suggested {
		// The resource of a kubectl command can be a variable.
		withResource := func(l string) bool { return strings.Contains(l, "kubectl") && strings.HasPrefix(l, kind+" ") }
		if !slices.Contains(listed, kind) && !slices.ContainsFunc(listed, withResource) {
			t.Errorf("%s suggests %q, which users paste as root: run it in a scenario, and name that in tests/internal/advice/tested.go", at, kind)
		}
	}
	for _, kind := range slices.Concat(slices.Collect(maps.Values(advice.Untested))...) {
		if suggested[kind] == "" {
			t.Errorf("the doctor no longer suggests %q: remove it from tests/internal/advice/tested.go", kind)
		}
	}
	for name := range advice.Tested {
		checked := regexp.MustCompile(`\nfunc ` + name + `\(.*\n(\tscenario.FullOnly\(t\)\n)?.*\n\tscenario.CheckAdvice\(t\)`)
		if !slices.ContainsFunc(all, func(s source) bool { return strings.HasPrefix(s.path, "tests/e2e/") && checked.MatchString(s.text) }) {
			t.Errorf("tests/internal/advice/tested.go names %s, which does not call scenario.CheckAdvice right after it has said what it needs", name)
		}
	}
}
