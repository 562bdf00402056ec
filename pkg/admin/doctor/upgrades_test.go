package doctor

import (
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/checks/nodes"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis"
)

func TestFailedUpgradeIsReportedUntilAnotherReplacesIt(t *testing.T) {
	t.Parallel()
	var failed, older, newer, reboot apis.Upgrade
	failed.Name, failed.CreationTimestamp, failed.Spec.Version = "first", ago(time.Hour), "v1.37.3+kelp1"
	failed.Status.Phase, failed.Status.Message = apis.Failed, "node main rolled back"
	older.CreationTimestamp, newer.CreationTimestamp = ago(2*time.Hour), ago(time.Minute)
	reboot.CreationTimestamp, reboot.Spec.Action = ago(time.Minute), "Reboot"
	want := []string{"the upgrade to v1.37.3+kelp1 failed", "node main rolled back", "kelp kubectl delete upgrade first"}
	for name, all := range map[string][]apis.Upgrade{"alone": {failed}, "after another": {older, failed}, "before a reboot": {failed, reboot}} {
		fault{func(e *observe.Evidence) { e.Cluster.Upgrades = all }, issue.Warning, want}.check(t, name)
	}
	e := healthy()
	e.Cluster.Upgrades = []apis.Upgrade{failed, newer}
	if found := issue.Group(nodes.CheckUpgradeRequests(e)); len(found) > 0 {
		t.Errorf("a replaced upgrade is reported: %+v", found)
	}
}

func TestHoldOfRebootsIsReportedUntilItIsDeleted(t *testing.T) {
	t.Parallel()
	var held, byHand apis.Upgrade
	held.Name = "first"
	held.CreationTimestamp = ago(time.Hour)
	held.Spec = apis.UpgradeSpec{Action: apis.Reboot, Unattended: true}
	held.Status = apis.UpgradeStatus{Phase: apis.Failed, Reason: apis.ReasonApplications}
	byHand.CreationTimestamp = ago(time.Minute)
	byHand.Spec.Action = apis.Reboot
	want := []string{"the reboot failed", "automatic reboots are paused", "kelp kubectl delete upgrade first"}
	fault{func(e *observe.Evidence) { e.Cluster.Upgrades = []apis.Upgrade{held, byHand} }, issue.Warning, want}.check(t, "held")
}
