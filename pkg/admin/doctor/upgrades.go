package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/apis"
)

func checkUpgradeRequests(e Evidence) (list []Finding) {
	for _, u := range e.Cluster.Upgrades {
		list = append(list, checkUpgradeRequest(u, e.Cluster.Upgrades)...)
	}
	return list
}

// checkUpgradeRequest reports an upgrade, restart or reboot that failed, unless a newer one replaces it.
func checkUpgradeRequest(u apis.Upgrade, all []apis.Upgrade) []Finding {
	replaces := func(other apis.Upgrade) bool {
		return other.Spec.Action == u.Spec.Action && other.CreationTimestamp.After(u.CreationTimestamp.Time)
	}
	if u.Status.Phase != apis.Failed || slices.ContainsFunc(all, replaces) {
		return nil
	}
	text := fmt.Sprintf("the %s failed", cmp.Or(strings.ToLower(string(u.Spec.Action)), "upgrade to "+u.Spec.Version))
	return []Finding{warning(subjectCluster, text, u.Status.Message, deleting("try it again, or delete the request", command("kelp", "kubectl", "delete", "upgrade", u.Name)))}
}
