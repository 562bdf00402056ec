package main

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

func TestTableHasMediansAndRanges(t *testing.T) {
	t.Parallel()
	var rows []Runs
	for _, more := range []float64{1, 0, -1} {
		rows = withRound(rows, "old", []reading{{"start", 4 + more}, {"stop", 3}}, []reading{{"start", 8}, {"stop", 4 + more}})
	}
	const want = `| start | 4.0 (3.0 to 5.0) | old | 8.0 (8.0 to 8.0) | 0.50 |
| stop | 3.0 (3.0 to 3.0) | old | 4.0 (3.0 to 5.0) | 0.75 |
`
	if table := targetsTable(rows); !strings.HasSuffix(table, want) {
		t.Errorf("the table is\n%s", table)
	}
}

func TestRunWithAnotherRuntimeFails(t *testing.T) {
	t.Parallel()
	for found, isValid := range map[hosts.Containers]bool{{Crun: 44}: true, {Runc: 44}: false, {Crun: 42, Runc: 2}: false, {}: false} {
		if err := checkOnlyCrun(found, 20); (err == nil) != isValid {
			t.Errorf("a run with the containers %+v gives %v", found, err)
		}
	}
}
