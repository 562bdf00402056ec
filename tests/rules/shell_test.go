package rules

import (
	"go/ast"
	"regexp"
	"strings"
	"testing"
)

// weakChecks are commands in the scripts of tests that pass although what they check is wrong.
var weakChecks = []struct {
	pattern *regexp.Regexp
	reason  string
}{
	{regexp.MustCompile(`(?m)(^|; |&& )\s*! grep `), "it passes if a file is missing, also despite a match: require status 1"},
	{regexp.MustCompile(`(?m)(^|; )\s*! [^;|&\n]*[;\n]\s*\S`), "sh -e ignores a negated command that is not the last: run it on its own"},
}

func TestChecksInScriptsCanFail(t *testing.T) {
	t.Parallel()
	for _, s := range sources(t) {
		if !strings.HasPrefix(s.path, "tests/") || s.dir == "tests/rules" {
			continue
		}
		ast.Inspect(s.ast, func(n ast.Node) bool {
			text, ok := n.(*ast.BasicLit)
			if !ok {
				return true
			}
			for _, weak := range weakChecks {
				if found := weak.pattern.FindString(literal(text)); found != "" {
					t.Errorf("%s has the check %q, but %s", s.at(n.Pos()), found, weak.reason)
				}
			}
			return true
		})
	}
}
