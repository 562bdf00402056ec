package release

import (
	"helm.sh/helm/v4/pkg/release/common"
)

// step is what has to be done with a release.
type step string

const (
	recoverRelease step = "recover" // mark the interrupted revision as failed
	uninstall      step = "uninstall"
	install        step = "install"
	upgrade        step = "upgrade"
)

// plan returns how to bring a release to the desired state. The history has the status of each
// revision, the oldest first.
//
// A release that has worked is upgraded again after a failure, because uninstalling it deletes its
// data, unless the user has asked for that. One that has never worked is installed from scratch, so
// that its hooks run again.
func plan(history []common.Status, reinstall bool) []step {
	if len(history) == 0 {
		return []step{install}
	}
	last, worked := history[len(history)-1], false
	for _, status := range history {
		worked = worked || status == common.StatusDeployed || status == common.StatusSuperseded
	}
	switch {
	case last == common.StatusUninstalled, last == common.StatusUninstalling:
		return []step{uninstall, install}
	case last.IsPending() && worked:
		return []step{recoverRelease, upgrade}
	case last.IsPending():
		return []step{recoverRelease, uninstall, install}
	case last == common.StatusFailed && (reinstall || !worked):
		return []step{uninstall, install}
	}
	return []step{upgrade}
}
