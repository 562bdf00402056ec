package storage

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/finding"
	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
)

func TestRecreatedClaimIsWarningUnlessItWasShortLived(t *testing.T) {
	former := func(claim, id string) (f copies.Former) {
		f.Copy = copies.Copy{Kind: copies.Trash, Claim: claim, Node: "a"}
		f.Entry.ID = id
		f.Kept = id == "oldest"
		f.ShortLived = id == "test"
		return f
	}
	var e evidence.Evidence
	e.Kept.Recreated = [][]copies.Former{
		{former("ci/one", "test")},
		{former("ci/two", "test")},
		{former("shop/data", "oldest"), former("shop/data", "later")},
	}
	got := CheckUnused(e)
	if len(got) != 2 {
		t.Fatalf("got %+v", got)
	}
	if got[0].Level != finding.Warning || !strings.HasSuffix(got[0].Next[0], "kelp volume undelete shop/data --id oldest") {
		t.Errorf("the first finding is %+v", got[0])
	}
	if got[1].Level != finding.Note || got[1].Code != "" || !strings.Contains(got[1].Text, "ci/one") || got[1].Details[0] != "also ci/two" {
		t.Errorf("the second finding is %+v", got[1])
	}
	if !e.Kept.WarnsOfFormerData("shop/data") || e.Kept.WarnsOfFormerData("ci/one") {
		t.Error("the doctor would repeat or hide the problem that the leader reports")
	}
}
