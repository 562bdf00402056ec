package rules

import (
	"go/ast"
	"strings"
	"testing"
)

// goroutines lists the files with go statements, and how each goroutine ends. Do not add to it:
// make long-running code a component.
var goroutines = map[string]string{
	"pkg/node/proxy/component.go":         "upstream's Run waits for ever on channels that are nil",
	"pkg/supervisor/stop.go":              "ends with the components that it waits for",
	"pkg/supervisor/retry.go":             "the function waits for it, unless the component asked for the end of the process on it",
	"pkg/supervisor/abandon.go":           "the function waits for it, unless the process stops while the component starts",
	"pkg/process/localapi/server.go":      "ends with Close",
	"pkg/process/process.go":              "waits for the second signal, as long as the process lives",
	"pkg/admin/preflight/kernel.go":       "a thread that is thrown away; the function waits for it",
	"pkg/admin/preflight/fsync.go":        "the function waits for it, but on a disk that hangs: nothing ends a write to that",
	"pkg/admin/observe/late.go":           "the function waits for it, but on a disk that hangs: nothing ends a read from that",
	"pkg/controlplane/listener/server.go": "Run waits for it",
	"pkg/internal/disk/hang.go":           "the function waits for it, but on a disk that hangs: nothing ends a call to that",
}

func TestNoStrayGoroutines(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for _, s := range sources(t) {
		if s.test() || !strings.HasPrefix(s.path, "pkg/") && !strings.HasPrefix(s.path, "cmd/") || strings.HasSuffix(s.dir, "test") {
			continue
		}
		ast.Inspect(s.ast, func(n ast.Node) bool {
			g, ok := n.(*ast.GoStmt)
			if !ok {
				return true
			}
			if goroutines[s.path] == "" || seen[s.path] {
				t.Errorf("%s starts a goroutine that nothing waits for: use a sync.WaitGroup in the function, or a component", s.at(g.Pos()))
			}
			seen[s.path] = true
			return true
		})
	}
	for path := range goroutines {
		if !seen[path] {
			t.Errorf("%s starts no goroutine: remove it from the list", path)
		}
	}
}

// Code may panic only in impossible cases, with a comment that says why.
func TestPanicsAreImpossible(t *testing.T) {
	t.Parallel()
	for _, s := range sources(t) {
		if s.test() || !strings.HasPrefix(s.path, "pkg/") {
			continue
		}
		lines := strings.Split(s.text, "\n")
		ast.Inspect(s.ast, func(n ast.Node) bool {
			c, ok := n.(*ast.CallExpr)
			if !ok {
				return true
			}
			if f, ok := c.Fun.(*ast.Ident); ok && f.Name == "panic" && !strings.Contains(lines[s.set.Position(c.Pos()).Line-1], "//") {
				t.Errorf("%s panics: return an error, or say in a comment on the line why it cannot happen", s.at(c.Pos()))
			}
			return true
		})
	}
}
