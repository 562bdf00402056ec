package leader

import (
	"context"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
	"github.com/kelp-project/kelp/tests/need"
)

// siteAfterLoss has shop/db with three records on a node. The snapshot has it on the agent, which is off and
// has two.
func siteAfterLoss(t *testing.T, node string) *site {
	s := siteWithNewerData(t)
	s.play(step{action: declareLost, variant: 1, node: node}, step{action: write}, step{action: write})
	return s
}

// expectWarningOn checks that a node warns of one entry that outlasts expiry, and undeletes that.
func (s *site) expectWarningOn(node string, records int) {
	s.t.Helper()
	s.play(step{action: expireAll}, step{action: emptyTrash, variant: 1})
	entries, err := volumedir.At(s.machines[node].Paths.LocalStorage).Trash().ListDiverged()
	if err != nil || len(entries) != 1 {
		s.t.Fatalf("node %s warns of %v, want one entry; %v", node, entries, err)
	}
	expectText(s.t, standby.Diverged(node, entries[0]).Cause, "since the restore of the cluster")
	must(s.t, s.Undelete(s.t.Context(), planning.UndeleteRequest{Claim: "shop/db", ID: entries[0].ID}, nil).Err)
	s.expectRecords("shop/db", node, records)
}

func (s *site) warnsOfBackup() bool {
	all, err := s.Repositories.List(s.t.Context())
	must(s.t, err)
	return slices.ContainsFunc(problemsOf(nil, repository.ByVolume(all), s.epoch.ID), func(p health.Problem) bool { return p.Code == health.StandbyDiverged })
}

func TestReviewFollowsRescueAndKeepsDataOfLostNode(t *testing.T) {
	s := siteAfterLoss(t, "server")
	s.play(step{action: restoreCluster, variant: 2})
	s.expectRecords("shop/db", "server", 3)
	s.expectWarningOn("agent", 2)
}

func TestReviewFollowsFailover(t *testing.T) {
	t.Parallel()
	need.Privileges(t)
	s := newSiteWith(t, threeServers)
	s.play(withAuto("agent", step{action: backUp}, step{action: sendCopies}, step{action: cutOff}, step{action: write})...)
	promoted := s.lastNode["shop/db"]
	s.play(step{action: restoreCluster, variant: 2})
	s.expectRecords("shop/db", promoted, 1)
}

func TestReviewOnlyWarnsOfAgentThatNoRecordNames(t *testing.T) {
	s := siteAfterLoss(t, "other")
	s.play(step{action: restoreCluster, variant: 2})
	s.expectRecords("shop/db", "agent", 2)
	s.expectWarningOn("other", 3)
}

func TestReviewKeepsNewerDataOfDeletedClaim(t *testing.T) {
	s := siteAfterLoss(t, "server")
	s.play(step{action: deleteClaim}, step{action: restoreCluster})
	s.play(step{action: expireAll}, step{action: bringBack})
	s.expectWarningOn("server", 3)
}

func TestRollbackKeepsVolumeThatUndeleteHasRenamed(t *testing.T) {
	s := siteWithNewerData(t)
	s.play(step{action: deleteClaim}, step{action: undelete}, step{action: write}, step{action: restoreCluster, variant: 1})
	s.expectWarningOn("agent", 3)
}

func TestReviewWarnsOfUnknownTargetOfMoveWhenItReturns(t *testing.T) {
	s := siteWithNewerData(t)
	s.play(step{action: move, node: "other"}, step{action: write}, step{action: expireAll}, step{action: cutOff})
	s.play(step{action: restoreCluster}, step{action: bringBack})
	s.expectWarningOn("other", 3)
}

// siteWithoutNewerNode is restored while only the agent is back. The other node has four records, of which
// its backup has three.
func siteWithoutNewerNode(t *testing.T) *site {
	s := siteAfterLoss(t, "other")
	s.play(step{action: backUp}, step{action: write}, step{action: cutOff})
	s.play(step{action: restoreClusterWith, snapshot: 1})
	s.expectRecords("shop/db", "agent", 2)
	if !s.warnsOfBackup() {
		t.Fatal("no warning names the newer backup")
	}
	return s
}

func TestReviewFollowsNodeThatReturnsSoon(t *testing.T) {
	s := siteWithoutNewerNode(t)
	s.play(step{action: write}, step{action: bringBack})
	s.expectRecords("shop/db", "other", 4)
	if s.warnsOfBackup() {
		t.Error("the claim has the data of the backup, but its warning stays")
	}
	s.expectWarningOn("agent", 3)
}

func TestReviewOnlyWarnsOfNodeThatReturnsLate(t *testing.T) {
	s := siteWithoutNewerNode(t)
	s.delay = time.Hour
	must(t, s.AcceptLoss(t.Context(), "shop/db"))
	s.play(step{action: bringBack})
	s.expectRecords("shop/db", "agent", 2)
	if s.warnsOfBackup() {
		t.Error("the warning of the backup stays after kelp volume accept")
	}
	s.expectWarningOn("other", 4)
}

func TestReviewKeepsBackupOfNodeThatNeverReturns(t *testing.T) {
	s := siteWithoutNewerNode(t)
	s.play(step{action: backUp}, step{action: checkBackups, variant: 1, snapshot: 1}, step{action: restoreVolume, variant: 1, snapshot: 1})
	s.expectRecords("shop/db", "agent", 3)
	if s.warnsOfBackup() {
		t.Error("the warning of the backup stays after its restore")
	}
}

func TestReviewIsSilentIfVolumeHasComeBack(t *testing.T) {
	s := siteAfterLoss(t, "other")
	s.play(step{action: backUp}, step{action: bringBack}, step{action: move})
	if said := s.play(step{action: restoreCluster, snapshot: 1}); isLeftToOwner("shop/db", said) {
		t.Errorf("the claim has its newest data, but kelp warns: %s", said)
	}
	s.expectRecords("shop/db", "agent", 3)
}

func TestReviewKeepsSourceOfMoveWhoseTargetIsGone(t *testing.T) {
	s := siteAfterLoss(t, "server")
	s.play(step{action: move, node: "other"}, step{action: cutOff}, step{action: restoreCluster})
	s.markAsLost("other")
	s.switchOn("agent")
	must(t, s.sweep(t.Context(), "server", 0)) // before the review
	expectFiles(t, s.machines["server"].Paths.LocalStorage+"/.trash/*/data/"+recordPrefix+"*", 3)
}

func TestEntryThatIsKeptAfterItsListingDoesNotExpire(t *testing.T) {
	s := siteWithNewerData(t)
	s.play(step{action: deleteClaim})
	storage := s.machines["agent"].Paths.LocalStorage
	sweeper := s.machines["agent"].Sweeper(0)
	sweeper.Ask = func(_ context.Context, q volumedir.Question) (volumedir.Answer, error) {
		e := q.Entries[0].Entry
		return volumedir.Answer{Fates: map[string]volumedir.Fate{e.ID: {Kind: volumedir.Expired}}}, volumedir.At(storage).Trash().KeepDiverged(e)
	}
	must(t, sweeper.Sweep(t.Context()))
	expectFiles(t, storage+"/.trash/*/data/"+recordPrefix+"*", 2)
}

func TestReviewDoesNotFollowMoveThatWasUndone(t *testing.T) {
	t.Parallel()
	need.Privileges(t)
	s := newSite(t, false)
	s.play(step{action: install}, step{action: backUp})
	v, _ := s.volumeOf("shop/db")
	// The target has died before it could report its swap, and the snapshot knows of no undo.
	staging := volumedir.At(s.machines["server"].Paths.LocalStorage).Staging(v.Directory(), operation.New(operation.Move).ID)
	dir, _, err := staging.Begin(t.Context(), false)
	must(t, err, os.Mkdir(dir+"/data", 0o777), staging.Complete(), staging.Swap())
	s.play(step{action: write}, step{action: restoreCluster})
	s.expectRecords("shop/db", "agent", 1)
}
