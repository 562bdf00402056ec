package leader

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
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
	r := volumes.RestoreRequest{Claim: "shop/db", Prefer: copies.PreferNewest}
	r.Waiting = func(progress.Update) { s.setDown("agent", false) }
	must(t, patient.Restore(t.Context(), r, nil).Err)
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

func TestMovesSpareTheirClaimAndAskBeforePurges(t *testing.T) {
	s := siteWithNewerData(t)
	s.play(step{action: move, node: "other"}, step{action: install, claim: "team/db"}, step{action: deleteClaim, claim: "team/db"})
	s.play(step{action: fillDisk, variant: 1})
	refuse := volumes.Questions{Confirm: func(plans []volumes.Plan) error {
		if purges := plans[0].Purges; len(purges) != 1 || purges[0].Claim != "team/db" {
			t.Errorf("the purges are %+v, want only that of team/db", purges)
		}
		return errors.New("declined")
	}}
	expectError(t, s.MoveAsking(t.Context(), "shop/db", "agent", refuse, nil).Err, "declined")

	s.play(step{action: deleteClaim})
	r := volumes.RestoreRequest{Claim: "shop/db", Prefer: copies.PreferNewest, Node: "agent", Questions: refuse}
	expectError(t, s.Restore(t.Context(), r, nil).Err, "declined")
	r.Confirm = nil
	must(t, s.Restore(t.Context(), r, nil).Err)
	s.expectRecords("shop/db", "agent", 2)
	expectFiles(t, s.machines["agent"].Paths.LocalStorage+"/.trash/*/data/"+recordPrefix+"*", 2)
}

func TestMoveSparesLastCopyOfClaimWhoseNodeIsSilent(t *testing.T) {
	s := siteWithNewerData(t)
	s.play(step{action: move, node: "other"}, step{action: cutOff}, step{action: install, claim: "team/db", node: "server"}, step{action: fillDisk, variant: 1})
	expectError(t, s.Move(t.Context(), "team/db", "agent", nil).Err, "not enough disk space")
	expectFiles(t, s.machines["agent"].Paths.LocalStorage+"/.trash/*/data/"+recordPrefix+"*", 2)
}
