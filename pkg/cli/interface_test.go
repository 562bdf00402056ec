package cli

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/internal/golden"
)

const interfaceHeader = `# What kelp offers to programs, derived from the code. "make golden" records it. A line that disappears may
# break a program: see docs/reference/upgrades.md.
`

// promises is a set of lines of the interface.
type promises map[string]bool

func (p promises) add(format string, args ...any) { p[fmt.Sprintf(format, args...)] = true }

func (p promises) sorted() []string { return slices.Sorted(maps.Keys(p)) }

// The golden file makes each change of the interface visible in a review.
func TestInterface(t *testing.T) {
	t.Parallel()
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
	golden.Check(t, "interface.golden", []byte(interfaceHeader+strings.Join(offered.sorted(), "\n")+"\n"))
}
