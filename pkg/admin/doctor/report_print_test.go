package doctor

import (
	"bytes"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/issue"
)

func TestPrintReport(t *testing.T) {
	t.Parallel()
	r := Report{Node: "main", Time: noon, Findings: []issue.Issue{
		issue.NewProblem("pods", "pod a/b is pending", "no node\nhas room", "kelp kubectl describe", "add a node"), issue.NewGood("api", "answers"), issue.NewWarning("time", "alone", ""),
		issue.NewGood("dns", "resolves"), issue.NewGood("time", "runs"),
	}}
	var out bytes.Buffer
	if err := r.Print(&out); err != nil {
		t.Fatal(err)
	}
	want := `problem  pods  pod a/b is pending
               cause: no node has room
               → kelp kubectl describe
               → add a node
warning  time  alone
good     api, dns

2026-01-02T12:00:00Z on main: 1 problem, 1 warning
`
	if out.String() != want {
		t.Errorf("got\n%s\nwant\n%s", out.String(), want)
	}
}
