package unused

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
)

func TestWaitingClaimIsProblemAndEmptyClaimIsWarning(t *testing.T) {
	former := func(claim, id string) (f copies.Former) {
		f.Copy = copies.Copy{Kind: copies.Trash, Claim: claim, Node: "a"}
		f.Entry.ID = id
		f.Awaited = claim == "shop/waiting"
		return f
	}
	var e observe.Evidence
	e.Kept.Recreated = [][]copies.Former{
		{former("shop/empty", "only")},
		{former("shop/waiting", "newest"), former("shop/waiting", "older")},
	}
	got := CheckUnused(e)
	if len(got) != 2 {
		t.Fatalf("got %+v", got)
	}
	if got[0].Level != issue.Warning || !strings.HasSuffix(got[0].Next[0], "kelp volume undelete shop/empty --id only") {
		t.Errorf("the first finding is %+v", got[0])
	}
	if got[1].Level != issue.Problem || !strings.HasSuffix(got[1].Next[0], "--id newest") || !strings.HasSuffix(got[1].Next[1], "kelp volume accept shop/waiting") {
		t.Errorf("the second finding is %+v", got[1])
	}
	if !e.Kept.WarnsOfFormerData("shop/empty") || e.Kept.WarnsOfFormerData("shop/other") {
		t.Error("the doctor would repeat or hide the problem that the leader reports")
	}
}
