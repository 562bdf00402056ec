package planning

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

func trashEntry(name string, reason volumedir.Reason, hour int, bytes int64) volumes.Deleted {
	return volumes.Deleted{Bytes: bytes, Entry: volumedir.Entry{
		ID:        name,
		Origin:    volumedir.Origin{Claim: "shop/" + name, Reason: reason},
		Directory: volumedir.Name("pvc-11111111-1111-1111-1111-111111111111", "shop", name),
		Deleted:   time.Date(2027, 1, 2, hour, 0, 0, 0, time.UTC),
	}}
}

func idsOfEntries(entries []volumes.Deleted) string {
	var ids []string
	for _, d := range entries {
		ids = append(ids, d.ID)
	}
	return strings.Join(ids, " ")
}

func TestNoPurgeIsProposedOfDataThatClaimMayNeed(t *testing.T) {
	twice := trashEntry("twice", volumedir.ClaimDeleted, 1, 10)
	facts := copies.Facts{
		Nodes: map[string]copies.Node{"b": {Trash: []volumes.Deleted{twice}}, "a": {Trash: []volumes.Deleted{
			trashEntry("newer", volumedir.ClaimDeleted, 3, 10),
			trashEntry("older", volumedir.DataReplaced, 2, 10),
			trashEntry("moved", volumedir.VolumeMoved, 4, 10),
			trashEntry("recovered", volumedir.ClaimDeleted, 1, 10),
			trashEntry("recreated", volumedir.ClaimDeleted, 1, 10),
			trashEntry("missing", volumedir.DataReplaced, 1, 10),
			trashEntry("lost", volumedir.NodeLost, 1, 10),
			twice,
		}}},
		ClaimsByName: map[string]*corev1.PersistentVolumeClaim{"shop/recreated": {}, "shop/missing": {}},
	}
	found := volumes.Found{Facts: facts, ByClaim: copies.List(facts)}
	got := idsOfEntries(dispensableOn(found, "a", func(claim string) bool { return claim == "shop/recovered" }))
	if want := "moved older newer"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestProposedPurgeIsEnoughAndNoLarger(t *testing.T) {
	candidates := []volumes.Deleted{
		trashEntry("needed", volumedir.VolumeMoved, 1, 1000),
		trashEntry("small", volumedir.ClaimDeleted, 2, 1),
		trashEntry("medium", volumedir.ClaimDeleted, 3, 10),
		trashEntry("large", volumedir.ClaimDeleted, 4, 100),
	}
	for bytes, want := range map[int64]string{1: "small", 2: "medium", 11: "small medium", 12: "large", 105: "medium large", 112: ""} {
		got := idsOfEntries(enoughToFree(bytes, candidates, func(d volumes.Deleted) bool { return d.ID != "needed" }))
		if got != want {
			t.Errorf("%d bytes: got %q, want %q", bytes, got, want)
		}
	}
}

func TestProposedPurgeEndsWithCommandsWithoutTextOfNodes(t *testing.T) {
	odd := trashEntry("second", volumedir.DataReplaced, 2, 1)
	odd.Claim = "shop/a\nreboot"
	got := describePurge([]volumes.Deleted{trashEntry("first", volumedir.ClaimDeleted, 1, 1), odd})
	wantEnd := "expire: kelp volume purge --id first && kelp volume purge --id second"
	if !strings.HasSuffix(got, wantEnd) || !strings.Contains(got, "shop/first (deleted at 2027-01-02T01:00:00Z)") || strings.Contains(got, "\n") {
		t.Errorf("got %q", got)
	}
}
