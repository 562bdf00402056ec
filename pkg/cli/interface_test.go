package cli

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/internal/golden"
)

const interfaceFile = "interface.golden"

const interfaceHeader = `# What programs can rely on: docs/reference/compatibility.md. TestInterfaceOnlyGrows derives these lines from
# the code. "make golden" adds lines and never removes one. Do not remove a line of a release.
`

// promises is a set of lines of the interface.
type promises map[string]bool

func (p promises) add(format string, args ...any) { p[fmt.Sprintf(format, args...)] = true }

func (p promises) sorted() []string { return slices.Sorted(maps.Keys(p)) }

// Programs that were written against a release must work with every later one.
func TestInterfaceOnlyGrows(t *testing.T) {
	t.Parallel()
	recorded, err := os.ReadFile("testdata/" + interfaceFile)
	if err != nil {
		t.Fatal(err)
	}
	offered, code := promises{}, readCode(t)
	offered.commands(App())
	offered.outputs(t, App())
	offered.exitCodes(t, App(), code)
	offered.certificates()
	offered.settings()
	offered.variables(t)
	offered.components(code)
	offered.metrics(code)
	offered.routes(code)
	offered.objects(t, code)
	offered.images()

	next, lost := grow(string(recorded), offered)
	for _, line := range lost {
		t.Errorf("kelp no longer offers %q: programs rely on it, so keep it as a deprecated alias. "+
			"If no release had it, delete the line from pkg/cli/testdata/%s", line, interfaceFile)
	}
	if next != string(recorded) {
		t.Log("to add new lines, run make golden, or: go test ./pkg/cli -run 'Interface|Reference' -update")
	}
	golden.Check(t, interfaceFile, []byte(next))
}

// grow returns the golden file with the new lines added, and its lines that are not offered.
func grow(recorded string, offered promises) (next string, lost []string) {
	all := maps.Clone(offered)
	for line := range strings.Lines(recorded) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") && !all[line] {
			all[line] = true
			lost = append(lost, line)
		}
	}
	return interfaceHeader + strings.Join(all.sorted(), "\n") + "\n", lost
}

func TestRecordingTheInterfaceKeepsLostLines(t *testing.T) {
	t.Parallel()
	next, lost := grow(interfaceHeader+"command kelp a\ncommand kelp b\n", promises{"command kelp a": true, "command kelp c": true})
	if want := interfaceHeader + "command kelp a\ncommand kelp b\ncommand kelp c\n"; next != want {
		t.Errorf("got\n%swant\n%s", next, want)
	}
	if !slices.Equal(lost, []string{"command kelp b"}) {
		t.Errorf("lost %q, want command b", lost)
	}
}
