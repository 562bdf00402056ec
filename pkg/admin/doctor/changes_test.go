package doctor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/issue"
)

func TestTableHasTheFirstChangesAndCountsAll(t *testing.T) {
	t.Parallel()
	var r Report
	for i := range 5 {
		note := issue.Issue{Level: issue.Note, Subject: issue.SubjectChanges, Relation: issue.LastChange, Since: fmt.Sprint("write ", i)}
		r.Findings = append(r.Findings, note)
	}
	var out strings.Builder
	if err := r.Print(&out); err != nil {
		t.Fatal(err)
	}
	got := out.String()
	if !strings.Contains(got, "last change: write 2") || strings.Contains(got, "write 3") || !strings.Contains(got, "all 5 namespaces") {
		t.Errorf("got:\n%s", got)
	}
}
