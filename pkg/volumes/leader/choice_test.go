package leader

import (
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

func TestRestoreOfClusterWaitsForNodeOfLaterBackups(t *testing.T) {
	s := siteWithNewerData(t)
	s.play(step{action: move, node: "other"}, step{action: backUp}, step{action: write}, step{action: emptyTrash})
	s.play(step{action: cutOff}, step{action: restoreCluster, snapshot: 1})
	if dir := s.mounted()["shop/db"]; dir != "" {
		t.Fatalf("while the node with the newest data is off, the claim has got %s", dir)
	}
	s.play(step{action: bringBack}, step{action: restoreCluster, snapshot: 1})
	s.expectRecords("shop/db", "other", 3)
}

func TestCommandsWaitForSilentNodeUntilItIsLost(t *testing.T) {
	s := siteWithNewerData(t)
	s.play(step{action: move, node: "other"}, step{action: write}, step{action: deleteNamespace}, step{action: cutOff})
	for _, command := range []step{{action: undelete}, {action: restoreVolume, variant: 2}, {action: restoreNamespace, variant: 1}} {
		expectText(t, s.play(command), "kelp node lost other")
		if dir := s.mounted()["shop/db"]; dir != "" {
			t.Fatalf("%s: the claim has got %s", command, dir)
		}
	}
	expectText(t, s.play(step{action: declareLost}, step{action: undelete}), "node other")
	s.expectRecords("shop/db", "agent", 2)
}

func TestCommandGoesOnWhenAwaitedNodeResponds(t *testing.T) {
	s := siteWithNewerData(t)
	s.play(step{action: deleteClaim})
	s.setDown("agent", true)
	patient := *s.Cluster
	patient.Jobs.Patience = time.Hour
	r := planning.RestoreRequest{Claim: "shop/db", Prefer: copies.PreferNewest}
	r.Waiting = func(progress.Update) { s.setDown("agent", false) }
	must(t, planning.For(&patient).Restore(t.Context(), r, nil).Err)
	s.expectRecords("shop/db", "agent", 2)
}

func TestRecoveryKeepsLookingForVolumeOfPendingClaim(t *testing.T) {
	s := siteWithNewerData(t)
	claim := s.createClaim("shop/files", "")
	_, err := s.storageOf("other").Create(volumedir.Name(volumes.OwnVolumeName(claim.UID), "shop", "files"))
	must(t, err)
	s.setDown("other", true)
	r := s.recovery(volumes.Recovery{Expires: time.Now().Add(time.Hour)})
	expectError(t, r.submitAll(t.Context(), true), "node other can have a copy")
	s.declareLost("other")
	must(t, r.submitAll(t.Context(), true))
}

func TestSilentNodeIsNotTakenToHideNothing(t *testing.T) {
	w := newWorld(t)
	w.provision("data", "agent", "first")
	w.setDown("agent", true)
	warnings, err := w.HiddenParts(t.Context())
	must(t, err)
	expectText(t, strings.Join(warnings, "\n"), "could not check", "node agent")
}

// purgeAsProposed checks that a refusal proposes to purge only the entry of a claim, and purges it.
func (s *site) purgeAsProposed(refusal, claim string) {
	s.t.Helper()
	trash, err := s.ListTrash(s.t.Context())
	must(s.t, err)
	entries := trash.Of(claim)
	if len(entries) != 1 || strings.Count(refusal, "kelp volume purge") != 1 {
		s.t.Fatalf("the trash has %+v, and kelp says: %s", entries, refusal)
	}
	expectText(s.t, refusal, "former data of "+claim, "kelp volume purge --id "+entries[0].ID)
	must(s.t, s.Purge(s.t.Context(), entries))
}

func TestMoveThatDoesNotFitProposesPurgeOfOtherClaim(t *testing.T) {
	s := siteWithNewerData(t)
	s.play(step{action: move, node: "other"}, step{action: install, claim: "team/db"}, step{action: deleteClaim, claim: "team/db"})
	s.play(step{action: fillDisk, variant: 1})
	s.purgeAsProposed(s.play(step{action: move}), "team/db")
	s.expectRecords("shop/db", "other", 2)
	must(t, s.Move(t.Context(), "shop/db", "agent", nil).Err)
	s.expectRecords("shop/db", "agent", 2)
}

func TestUndeletedVolumeStaysIfItsMoveDoesNotFit(t *testing.T) {
	s := siteWithNewerData(t)
	s.play(step{action: move, node: "other"}, step{action: install, claim: "team/db"}, step{action: deleteClaim, claim: "team/db"})
	s.play(step{action: fillDisk, variant: 1}, step{action: deleteClaim})
	result := s.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/db", Prefer: copies.PreferNewest, Node: "agent"}, nil)
	must(t, result.Err)
	s.expectRecords("shop/db", "other", 2)
	s.purgeAsProposed(result.Note, "team/db")
}

func TestMoveSparesLastCopyOfClaimWhoseNodeIsSilent(t *testing.T) {
	s := siteWithNewerData(t)
	s.play(step{action: move, node: "other"}, step{action: cutOff}, step{action: install, claim: "team/db", node: "server"}, step{action: fillDisk, variant: 1})
	refusal := s.Move(t.Context(), "team/db", "agent", nil).Err
	expectError(t, refusal, "not enough disk space")
	if strings.Contains(refusal.Error(), "kelp volume purge") {
		t.Errorf("kelp proposes to purge the only copy within reach: %v", refusal)
	}
	expectFiles(t, s.machines["agent"].Paths.LocalStorage+"/.trash/*/data/"+recordPrefix+"*", 2)
}
