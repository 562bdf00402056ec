package scenario

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/pages"
)

// Block returns a code block of a page in docs, by the name in the comment above it.
func Block(t *testing.T, page, name string) string {
	t.Helper()
	blocks, err := pages.Read(filepath.Join("../../docs", page))
	if err != nil {
		t.Fatal(err)
	}
	b, err := pages.Find(blocks, name)
	if err != nil {
		t.Fatalf("%s: %v", page, err)
	}
	return b.Text
}

// BlockLines returns the commands of a code block that has one per line.
func BlockLines(t *testing.T, page, name string) []string {
	t.Helper()
	var list []string
	for line := range strings.Lines(Block(t, page, name)) {
		command, _, _ := strings.Cut(line, " #")
		list = append(list, strings.TrimSpace(command))
	}
	return list
}

// RecoveryCommands is like BlockLines, for recovery procedures: they must have at most five
// commands.
func RecoveryCommands(t *testing.T, page, name string) []string {
	t.Helper()
	list := BlockLines(t, page, name)
	if len(list) > 5 {
		t.Errorf("%s: %s has %d commands, want at most 5", page, name, len(list))
	}
	return list
}

// RunCommands runs the commands of a recovery procedure, and replaces $NAME with the values.
func (s *Server) RunCommands(t *testing.T, page, name string, values map[string]string) {
	t.Helper()
	for _, command := range RecoveryCommands(t, page, name) {
		s.MustShell(t, os.Expand(command, func(key string) string { return values[key] }))
	}
}

// Placeholders are texts in a page that differ for each cluster, each followed by its value in the
// test.
type Placeholders []string

// ReplaceIn replaces the placeholders in a text. The test fails if the text lacks one.
func (e Placeholders) ReplaceIn(t *testing.T, text string) string {
	t.Helper()
	for i := 0; i < len(e); i += 2 {
		if !strings.Contains(text, e[i]) {
			t.Errorf("the page does not contain the placeholder %q:\n%s", e[i], text)
		}
	}
	return strings.NewReplacer(e...).Replace(text)
}

// RunBlock runs a code block as a script in /root, and returns its output.
func (s *Server) RunBlock(t *testing.T, page, name string, values Placeholders) string {
	t.Helper()
	return s.MustShell(t, "cd /root\n"+values.ReplaceIn(t, Block(t, page, name)))
}
