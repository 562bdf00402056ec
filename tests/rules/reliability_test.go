package rules

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// namedTest matches the name of a test on a page, optionally with that of a subtest.
var namedTest = regexp.MustCompile("`(Test[A-Za-z0-9]+)(?:/([^`]+))?`")

// TestEveryFailureHasItsTest checks that the tests that show what kelp survives, and what attackers
// cannot do, exist. Each row of reliability.md names one.
func TestEveryFailureHasItsTest(t *testing.T) {
	t.Parallel()
	tests := subtests(sources(t))
	rows := 0
	for _, page := range []string{"internals/reliability.md", "internals/security.md"} {
		text, err := os.ReadFile(filepath.Join(root, "docs", page))
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			found := namedTest.FindAllStringSubmatch(line, -1)
			if page == "internals/reliability.md" && strings.HasPrefix(line, "| ") && !strings.HasPrefix(line, "| what happens") {
				rows++
				if len(found) == 0 {
					t.Errorf("%s has a row without a test: %s", page, line)
				}
			}
			for _, m := range found {
				if tests[m[1]] == nil {
					t.Errorf("%s names the test %s, which does not exist", page, m[1])
				}
				if m[2] != "" && !tests[m[1]][m[2]] {
					t.Errorf("%s names the subtest %q of %s, which does not exist", page, m[2], m[1])
				}
			}
		}
	}
	if rows < 20 {
		t.Errorf("found %d rows in reliability.md: this test cannot read it", rows)
	}
}
