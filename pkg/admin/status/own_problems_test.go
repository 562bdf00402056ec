package status

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/health"
)

func TestScreenHasEachProblemOnce(t *testing.T) {
	t.Parallel()
	full := health.Problem{Code: health.DiskFull, Object: "/data", Component: "disks", Cause: "no space"}
	e := twoServers()
	e.Status.Problems = []health.Problem{
		full,
		{Code: health.DiskLow, Object: "/run", Component: "disks", Cause: "few inodes", Severity: health.Warning},
		{Code: issue.CheckFailed, Object: "/mnt", Component: "disks", Cause: "no answer", Severity: health.Warning},
	}
	e.Machines.List[0].Report.Problems = []health.Problem{{Code: issue.CertificateExpiring, Object: "admin", Cause: "has expired"}}
	e.Machines.List[1].Report.Problems = []health.Problem{full}
	c := Of(judge.Of(e))
	var out strings.Builder
	if err := errors.Join(c.Print(&out, noon), PrintMachine(&out, *e.Status, false, noon)); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]int{"no space": 2, "/data on b": 1, "few inodes": 1, "no answer": 1, "has expired": 1, "more)": 0, "2 with problems": 1} {
		if got := strings.Count(out.String(), text); got != want {
			t.Errorf("the screen has %q %d times, want %d:\n%s", text, got, want, &out)
		}
	}
	if !slices.Contains(c.Nodes[0].Problems, "disk-full: /data: no space") {
		t.Errorf("JSON has only the problems %q", c.Nodes[0].Problems)
	}
}
