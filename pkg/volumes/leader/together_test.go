package leader

import (
	"context"
	"errors"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
)

// siteWithTwoClaims has a Deployment that mounts shop/db and shop/files. Both are on the agent, and backed up.
func siteWithTwoClaims(t *testing.T) (*site, *appsv1.Deployment) {
	s := siteWithNewerData(t)
	s.play(step{action: install, claim: "shop/files"}, step{action: backUp})
	app := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "app"}}
	app.Spec.Template.Spec = runningPod("app", "", nil, "db", "files").Spec
	must(t, s.api.Tracker().Add(app))
	return s, app
}

func (s *site) expectBothOn(node string) {
	s.t.Helper()
	s.expectRecords("shop/db", node, 2)
	s.expectRecords("shop/files", node, 0)
}

func (s *site) follow(now time.Time) {
	must(s.t, s.FollowRecoveries(s.t.Context(), s.epoch.ID, now))
	s.settle()
}

func TestRecoveredClaimJoinsOtherClaimOfItsPod(t *testing.T) {
	s, _ := siteWithTwoClaims(t)
	expectText(t, s.play(step{action: move, node: "other"}), "kelp volume move shop/files other")
	s.play(step{action: move, claim: "shop/files", node: "other"})
	must(t, s.Undelete(t.Context(), planning.UndeleteRequest{Claim: "shop/db"}, nil).Err)
	s.expectBothOn("other")

	s.remove("shop/db")
	must(t, s.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/db"}, nil).Err)
	s.expectBothOn("other")

	must(t, s.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/db", Node: "server"}, nil).Err)
	s.expectBothOn("server")
}

func TestClaimsOfLostNodeMeetIfRestoredOneByOne(t *testing.T) {
	s, _ := siteWithTwoClaims(t)
	s.declareLost("agent")
	for _, claim := range []string{"shop/db", "shop/files"} {
		must(t, s.Restore(t.Context(), planning.RestoreRequest{Claim: claim}, nil).Err)
	}
	s.expectBothOn("other")
}

func TestLeaderMovesClaimOfInterruptedCommand(t *testing.T) {
	s, _ := siteWithTwoClaims(t)
	s.play(step{action: deleteClaim}, step{action: move, claim: "shop/files", node: "other"})
	s.stopLeader()
	interrupt := background(t, func(ctx context.Context) error {
		s.Undelete(ctx, planning.UndeleteRequest{Claim: "shop/db"}, nil)
		return nil
	})
	must(t, poll.Until(t.Context(), time.Minute, func(ctx context.Context) error {
		op, err := s.Operations.Get(ctx, operation.TransferName("shop/db"))
		if err == nil && !op.Active() {
			return errors.New("the undelete is not submitted")
		}
		return err
	}))
	interrupt()
	s.startLeader()
	s.settle()
	s.follow(time.Now().Add(2 * time.Hour)) // By then, the order has expired.
	s.expectRecords("shop/db", "agent", 2)
	s.follow(time.Now().Add(time.Minute))
	s.expectBothOn("other")
}

func TestRestoreOfNamespaceKeepsClaimsOfSavedWorkloadTogether(t *testing.T) {
	s, app := siteWithTwoClaims(t)
	must(t, s.api.AppsV1().Deployments("shop").Delete(t.Context(), "app", metav1.DeleteOptions{}))
	pod := &corev1.Pod{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"}, ObjectMeta: app.ObjectMeta, Spec: app.Spec.Template.Spec}
	s.snapshots[1].objects = append(s.snapshots[1].objects, pod)
	s.play(step{action: move, node: "other"}, step{action: deleteNamespace}, step{action: restoreNamespace, variant: 1})
	s.expectBothOn(s.lastNode["shop/db"])
}

func TestRestoreOfClusterGathersClaimsAndLeavesLaterMovesAlone(t *testing.T) {
	s, _ := siteWithTwoClaims(t)
	s.play(step{action: move, node: "other"}, step{action: restoreCluster})
	s.follow(time.Now())
	v, _ := s.volumeOf("shop/db")
	s.expectBothOn(v.Node())

	must(t, s.Move(t.Context(), "shop/db", "server", nil).Err)
	s.follow(time.Now())
	s.expectRecords("shop/db", "server", 2)
	s.expectRecords("shop/files", v.Node(), 0)
}
