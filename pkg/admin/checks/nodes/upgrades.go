package nodes

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis"
)

// KindUpgrade is the kind of the verdict about an upgrade, a restart or a reboot.
const KindUpgrade = "Upgrade"

// CheckUpgradeRequests reports the upgrades, restarts and reboots that have failed.
func CheckUpgradeRequests(e observe.Evidence) (list []issue.Issue) {
	for _, u := range e.Cluster.Upgrades {
		list = append(list, CheckUpgradeRequest(u, e.Cluster.Upgrades)...)
	}
	return list
}

// CheckUpgradeRequest reports an upgrade, restart or reboot that failed, unless a newer one replaces it.
func CheckUpgradeRequest(u apis.Upgrade, all []apis.Upgrade) []issue.Issue {
	replaces := func(other apis.Upgrade) bool {
		return other.Spec.Action == u.Spec.Action && other.CreationTimestamp.After(u.CreationTimestamp.Time)
	}
	needsNobody := u.Spec.Unattended && u.Status.RollbackCured() // it gets a notice
	isReplaced := slices.ContainsFunc(all, replaces) && !u.HoldsReboots()
	if u.Status.Phase != apis.Failed || needsNobody || isReplaced {
		return nil
	}
	text := fmt.Sprintf("the %s failed", cmp.Or(strings.ToLower(string(u.Spec.Action)), "upgrade to "+u.Spec.Version))
	advice := "try it again, or delete the request"
	if u.HoldsReboots() {
		advice = "automatic reboots are paused; repair the application, and then delete the request"
	}
	f := issue.NewWarning(issue.SubjectCluster, text, u.Status.Message, suggest.Deleting(advice, suggest.Command("kelp", "kubectl", "delete", "upgrade", u.Name)))
	brief := "the " + cmp.Or(strings.ToLower(string(u.Spec.Action)), "upgrade") + " failed"
	return []issue.Issue{f.On(issue.Cluster, objects.NameOf(KindUpgrade, &u)).Alerting(issue.UpgradeFailed).Makes(issue.Degraded, brief)}
}
