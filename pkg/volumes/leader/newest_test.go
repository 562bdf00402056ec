package leader

import (
	"cmp"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kelp-project/kelp/pkg/backup/namespace"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/tests/need"
)

// play runs steps of a sequence, and fails the test if one breaks a rule. It returns what the last has said.
func (s *site) play(steps ...step) string {
	s.t.Helper()
	for _, next := range steps {
		next.claim = cmp.Or(next.claim, "shop/db")
		next.node = cmp.Or(next.node, "agent")
		if found := s.take(next); found.rule != "" {
			s.t.Fatalf("%s: %s: %s", next, found.rule, found.details)
		}
	}
	s.state.Lock()
	defer s.state.Unlock()
	return strings.Join(s.said, "\n")
}

// expectRecords checks how many records the pods of a claim find, and on which node.
func (s *site) expectRecords(claim, node string, want int) {
	s.t.Helper()
	dir := s.mounted()[claim]
	if filepath.Dir(dir) != s.machines[node].Paths.LocalStorage {
		s.t.Fatalf("claim %s has the directory %q, want one on %s", claim, dir, node)
	}
	expectFiles(s.t, dir+"/"+recordPrefix+"*", want)
}

// siteWithNewerData has shop/db on the agent with two records, of which its backup has one.
func siteWithNewerData(t *testing.T) *site {
	t.Parallel()
	need.Privileges(t)
	s := newSite(t, false)
	s.play(step{action: install}, step{action: write}, step{action: backUp}, step{action: write})
	return s
}

func expectText(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing in:\n%s", part, text)
		}
	}
}

func TestBackupThatDoesNotFitLeavesNewestDataAlone(t *testing.T) {
	s := siteWithNewerData(t)
	said := s.play(step{action: deleteNamespace}, step{action: fillDisk}, step{action: restoreNamespace})
	expectText(t, said, "no space left", "--prefer newest")
	s.play(step{action: restoreNamespace, variant: 1})
	s.expectRecords("shop/db", "agent", 2)
}

func TestClaimOfFailedNamespaceRestoreCanBeUndeleted(t *testing.T) {
	s := siteWithNewerData(t)
	s.play(step{action: deleteNamespace}, step{action: fillDisk}, step{action: restoreNamespace}, step{action: undelete})
	s.expectRecords("shop/db", "agent", 2)
}

func TestDryRunNamesChoiceAndLackOfSpaceAndChangesNothing(t *testing.T) {
	s := siteWithNewerData(t)
	s.play(step{action: install, claim: "team/db"}, step{action: deleteClaim, claim: "team/db"}, step{action: deleteNamespace}, step{action: fillDisk})
	before := s.findCopies()
	r := namespace.Request{Namespace: "shop", DryRun: true, Prefer: copies.PreferBackup, API: s.clients, Volumes: s.Cluster}
	r.History = namespace.NewHistory(r.Namespace, nil, nil)
	results, err := namespace.Restore(t.Context(), s.stateOf(s.snapshots[0]), r)
	expectText(t, fmt.Sprint(notesOf(results), err), "--prefer newest", "former data of team/db")
	if after := s.findCopies(); len(after) != len(before) {
		t.Errorf("the dry run has changed the copies from %v to %v", before, after)
	}
	s.purgeAsProposed(s.play(step{action: restoreNamespace}), "team/db")
	results, err = namespace.Restore(t.Context(), s.stateOf(s.snapshots[0]), r)
	must(t, err)
	expectText(t, notesOf(results), "data from set-0-", "the trash has newer data")
	expectText(t, s.play(step{action: restoreNamespace}), "the trash has newer data")
	s.expectRecords("shop/db", "agent", 1)
}

func TestTerminalProposesNewerCopy(t *testing.T) {
	s := siteWithNewerData(t)
	s.play(step{action: deleteClaim})
	r := planning.RestoreRequest{Claim: "shop/db"}
	r.TakeNewest = func(plans []planning.Plan) (bool, error) {
		if p := plans[0]; p.Taken.Kind != copies.Backup || p.Newer.Kind != copies.Trash {
			t.Errorf("the question is about %s and %s", p.Taken, p.Newer)
		}
		return true, nil
	}
	must(t, s.Restore(t.Context(), r, nil).Err)
	s.expectRecords("shop/db", "agent", 2)
	list, err := s.List(t.Context(), config.Snapshots{})
	if err != nil || list[0].Last == nil {
		t.Errorf("the new PersistentVolume has lost the backup of its data: %+v, %v", list, err)
	}
}

func TestLostNodeGetsSourceOfMove(t *testing.T) {
	s := siteWithNewerData(t)
	s.play(step{action: move, node: "other"}, step{action: write})
	must(t, state.Delete(t.Context(), s.Documents, operation.Document(operation.TransferName("shop/db")))) // a day has passed
	s.play(step{action: declareLost, variant: 1, node: "server"})
	s.expectRecords("shop/db", "server", 2)

	s.play(step{action: bringBack}, step{action: emptyTrash, variant: 1}, step{action: undelete})
	s.expectRecords("shop/db", "other", 3)
}

func TestCopiedClaimGetsNoVolume(t *testing.T) {
	s := siteWithNewerData(t)
	said := s.play(step{action: copyClaim}, step{action: deleteNamespace}, step{action: restoreNamespace, variant: 2})
	expectText(t, said, "it was not bound")
	if dir := s.mounted()["team/db"]; dir != "" {
		t.Errorf("team/db has got %s", dir)
	}
	s.play(step{action: restoreNamespace, variant: 1})
	s.expectRecords("shop/db", "agent", 2)
}

func TestClaimThatWasPendingInSnapshotGetsItsLaterVolume(t *testing.T) {
	s := siteWithNewerData(t)
	saved := &s.snapshots[0]
	saved.set = ""
	saved.objects = slices.DeleteFunc(saved.objects, func(o runtime.Object) bool { return o.GetObjectKind().GroupVersionKind().Kind == "PersistentVolume" })
	claim := saved.objects[1].(*corev1.PersistentVolumeClaim)
	claim.Spec.VolumeName = ""
	claim.Status.Phase = corev1.ClaimPending
	said := s.play(step{action: install, claim: "shop/files"}, step{action: deleteNamespace}, step{action: restoreNamespace, variant: 1})
	s.expectRecords("shop/db", "agent", 2)
	expectText(t, said, "kelp volume undelete shop/files")
}

func TestRestoreOfClusterTakesTrashAndFollowsMove(t *testing.T) {
	s := siteWithNewerData(t)
	s.play(step{action: deleteNamespace}, step{action: restoreCluster})
	s.expectRecords("shop/db", "agent", 2)

	s.play(step{action: move, node: "other"}, step{action: write}, step{action: cutOff}, step{action: restoreCluster})
	if dir := s.mounted()["shop/db"]; dir != "" {
		t.Fatalf("while the target of the move is off, the claim has got %s", dir)
	}
	s.play(step{action: bringBack}, step{action: restoreCluster})
	s.expectRecords("shop/db", "other", 3)
}

func TestUndeleteAfterReinstallKeepsBackupsOfItsData(t *testing.T) {
	s := siteWithNewerData(t)
	s.play(step{action: deleteClaim}, step{action: install}, step{action: backUp}, step{action: undelete}, step{action: declareLost})
	if s.lastNode["shop/db"] == "agent" {
		t.Fatal("the volume was not restored")
	}
	s.expectRecords("shop/db", s.lastNode["shop/db"], 1)
}

func TestRestoreGivesWayWhenDiskFillsUpMeanwhile(t *testing.T) {
	s := siteWithNewerData(t)
	s.play(step{action: deleteClaim})
	agent := s.machines["agent"]
	var once sync.Once
	s.setIntercept(func(next http.Handler, res http.ResponseWriter, req *http.Request) {
		// Each version of restic lists the index. Newer ones take the snapshot from their cache.
		if strings.Contains(req.URL.Path, "/index/") {
			once.Do(func() {
				writeRandom(agent.Paths.LocalStorage+"/filler", siteDiskSize)
				must(t, agent.Sweeper(time.Hour).Sweep(t.Context()))
			})
		}
		next.ServeHTTP(res, req)
	})
	expectError(t, s.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/db"}, nil).Err, "no space left")
	expectFiles(t, agent.Paths.LocalStorage+"/.trash/*/data/"+recordPrefix+"*", 2)
}

func TestEntryThatWasPassedOverIsNamedUntilItLeaves(t *testing.T) {
	s := siteWithNewerData(t)
	s.play(step{action: deleteNamespace}, step{action: restoreNamespace}, step{action: write})
	unused, err := s.UnusedCopies(t.Context())
	if err != nil || len(unused) != 1 {
		t.Fatalf("the unused copies are %v, want the first entry; %v", unused, err)
	}
	offer := unused[0].Command()
	expectText(t, s.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/db", Prefer: copies.PreferNewest}, nil).Note, offer)
	expectText(t, s.play(step{action: restoreNamespace, variant: 1}), offer)
	expectText(t, s.play(step{action: deleteNamespace}, step{action: restoreNamespace, variant: 1}), offer)
}
