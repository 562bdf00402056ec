package results

import (
	"os"
	"strings"
	"testing"
)

func TestResultsReplaceTheirSection(t *testing.T) {
	t.Parallel()
	const page = "before\n<!-- make bench writes this section -->\n\nold\n\n<!-- end of make bench -->\nafter\n"
	got, err := replaceSection(page, "make bench", "new\n")
	if err != nil || got != strings.Replace(page, "old", "new", 1) {
		t.Errorf("%v: %q", err, got)
	}
	if _, err := replaceSection(page, "make bench-scale", "new"); err == nil {
		t.Error("a page without the section was accepted")
	}
}

// The pages must have the sections that the commands write at the end of their run.
func TestPagesHaveSectionsForResults(t *testing.T) {
	t.Parallel()
	for command, path := range map[string]string{
		"make bench":                          "docs/internals/benchmarks.md",
		"make bench ONLY=judge":               "docs/internals/benchmarks.md",
		"make bench ONLY=targets":             "docs/internals/benchmarks.md",
		"make bench-scale":                    "docs/internals/benchmarks.md",
		"make bench-scale NODES= CHANGES=200": "docs/internals/benchmarks.md",
		"make conformance DATASTORE=sqlite":   "docs/internals/conformance.md",
		"make conformance DATASTORE=etcd":     "docs/internals/conformance.md",
		"make critest":                        "docs/internals/conformance.md",
	} {
		page, err := os.ReadFile("../../../" + path)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := replaceSection(string(page), command, "new"); err != nil {
			t.Errorf("%s: %v", path, err)
		}
	}
}
