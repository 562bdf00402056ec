package defaults

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/kelp-project/kelp/pkg/internal/golden"
)

const reasonsFile = "testdata/reasons.yaml"

// section has the reasons of a component.
type section struct {
	Component, Note string
	Reasons         []struct {
		Keys string // separated by spaces
		Why  string
	}
}

func TestEachDifferenceFromUpstreamHasAReason(t *testing.T) {
	t.Parallel()
	var sections []section
	if err := yaml.UnmarshalStrict(must(os.ReadFile(reasonsFile)), &sections); err != nil {
		t.Fatal(err)
	}
	all := components()
	for _, v := range all {
		maps.DeleteFunc(v.kelp, func(key, value string) bool { return value == v.upstream[key] })
	}
	page := must(os.ReadFile("testdata/defaults.md.head"))
	for _, s := range sections {
		v := all[s.Component]
		page = fmt.Appendf(page, "\n%s\n\n| setting | upstream | kelp | reason |\n|---|---|---|---|\n", strings.TrimSpace("## "+s.Component+"\n\n"+s.Note))
		for _, r := range s.Reasons {
			why := r.Why
			for key := range strings.FieldsSeq(r.Keys) {
				if _, differs := v.kelp[key]; !differs || r.Why == "" {
					t.Errorf("%s: %s of %s does not differ from upstream, or its reason is empty", reasonsFile, key, s.Component)
				}
				page = fmt.Appendf(page, "| `%s` | %s | %s | %s |\n", key, cell(v.upstream[key]), cell(v.kelp[key]), why)
				why = "the same"
				delete(v.kelp, key)
			}
		}
	}
	for name, v := range all {
		for _, key := range slices.Sorted(maps.Keys(v.kelp)) {
			t.Errorf("%s of %s is %q instead of %q, on which other software may rely: use the default, or add a reason to %s", key, name, v.kelp[key], v.upstream[key], reasonsFile)
		}
	}
	golden.Check(t, "../../../../docs/internals/defaults.md", page)
}

// cell formats a value. Lists get spaces, at which lines can break.
func cell(value string) string {
	if value == "" {
		return "not set"
	}
	return "`" + strings.Join(strings.Fields(strings.ReplaceAll(value, ",", " ")), "`, `") + "`"
}
