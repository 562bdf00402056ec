package main

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

func TestBothRuntimesAreComparedWithTheSameRunsOfTheRelease(t *testing.T) {
	t.Parallel()
	var rows []Runs
	for _, more := range []float64{1, 0, -1} {
		now := [][]reading{{{"start", 4 + more}, {"stop", 2}}, {{"start", 6}, {"stop", 3}}}
		rows = withRound(rows, []runtimeName{crun, runc}, now, []reading{{"start", 8}, {"stop", 4 + more}})
	}
	const want = `| start | crun | 4.0 (3.0 to 5.0) | 8.0 (8.0 to 8.0) | 0.50 |
| start | runc | 6.0 (6.0 to 6.0) | 8.0 (8.0 to 8.0) | 0.75 |
| stop | crun | 2.0 (2.0 to 2.0) | 4.0 (3.0 to 5.0) | 0.50 |
| stop | runc | 3.0 (3.0 to 3.0) | 4.0 (3.0 to 5.0) | 0.75 |
`
	if table := targetsTable("old", rows); !strings.HasSuffix(table, want) {
		t.Errorf("the table is\n%s", table)
	}
}

func TestRunWithAnotherRuntimeFails(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		runtime runtimeName
		found   hosts.Containers
		valid   bool
	}{
		{crun, hosts.Containers{Crun: 44}, true},
		{runc, hosts.Containers{Runc: 44}, true},
		{crun, hosts.Containers{Runc: 44}, false},
		{crun, hosts.Containers{Crun: 42, Runc: 2}, false},
		{crun, hosts.Containers{}, false},
		{runc, hosts.Containers{Crun: 44}, false},
	} {
		if err := c.runtime.check(c.found, 20); (err == nil) != c.valid {
			t.Errorf("a run with %s and the containers %+v gives %v", c.runtime, c.found, err)
		}
	}
}
