package cis

import (
	"flag"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var update = flag.Bool("update", false, "write the tables of docs/internals/cis-controls.md")

const page = "../../../docs/internals/cis-controls.md"

func TestPageIsCurrent(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	want, err := Insert(string(text))
	if err != nil {
		t.Fatal(err)
	}
	if want == string(text) {
		return
	}
	if !*update {
		t.Errorf("docs/internals/cis-controls.md is stale (-page +controls), run go test ./tests/internal/cis -update:\n%s", cmp.Diff(string(text), want))
		return
	}
	if err := os.WriteFile(page, []byte(want), 0o644); err != nil {
		t.Fatal(err)
	}
}

// perSection is the number of controls in each section of the benchmark.
var perSection = map[string]int{
	"1.1": 21, "1.2": 30, "1.3": 7, "1.4": 2, "2": 7, "3.1": 3, "3.2": 2, "4.1": 10, "4.2": 14, "4.3": 1,
	"5.1": 13, "5.2": 12, "5.3": 2, "5.4": 2, "5.5": 1, "5.6": 4,
}

func TestControlsAreComplete(t *testing.T) {
	t.Parallel()
	id := regexp.MustCompile(`^(?:(2)|(\d\.\d))\.\d+$`)
	counts, seen := map[string]int{}, map[string]bool{}
	for _, s := range Controls() {
		for _, c := range s.Controls {
			m := id.FindStringSubmatch(c.ID)
			if m == nil || seen[c.ID] {
				t.Fatalf("control %q has an invalid or duplicate ID", c.ID)
			}
			seen[c.ID] = true
			counts[m[1]+m[2]]++
			if (c.Verdict == Passes || c.Verdict == Hardened) && c.Check == nil {
				t.Errorf("%s has the verdict %q but no check", c.ID, c.Verdict)
			}
			if (c.Verdict == NotApplicable || c.Verdict == Hardened) && c.Details == "" {
				t.Errorf("%s has the verdict %q but no details", c.ID, c.Verdict)
			}
			if c.Verdict == NotApplicable && c.Check != nil {
				t.Errorf("%s is not applicable but has a check", c.ID)
			}
		}
	}
	if diff := cmp.Diff(perSection, counts); diff != "" {
		t.Errorf("controls by section:\n%s", diff)
	}
}

func TestChecksFailWithoutEvidence(t *testing.T) {
	t.Parallel()
	for _, s := range Controls() {
		for _, c := range s.Controls {
			if c.Check != nil && c.Check(Evidence{Server: true}) == nil {
				t.Errorf("%s (%s) passes on a host with an unknown state", c.ID, c.Requirement)
			}
		}
	}
}

func TestInsertRequiresMarkers(t *testing.T) {
	t.Parallel()
	if _, err := Insert("# A page\n"); err == nil || !strings.Contains(err.Error(), "has no lines") {
		t.Errorf("got %v", err)
	}
}
