package release

import (
	"slices"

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

// ActionLabel is the label of a release that says how kelp created the revision.
const ActionLabel = "kelp.io/action"

// Action is how a revision was created.
type Action string

// The values of ActionLabel. A revision that kelp did not create has none.
const (
	Installed Action = "install"
	Adopted   Action = "adopt" // installed over existing objects
	Upgraded  Action = "upgrade"
)

// ActionOf returns how a revision with these labels was created.
func ActionOf(revision int, labels map[string]string) Action {
	switch {
	case labels[InputsLabel] == "":
		return ""
	case labels[ActionLabel] != "":
		return Action(labels[ActionLabel])
	case revision == 1: // earlier versions of kelp set no label
		return Installed
	}
	return Upgraded
}

// revision is what plan needs to know about a revision.
type revision struct {
	status common.Status
	action Action
	// interrupted is set if it has the status failed only because kelp stopped.
	interrupted bool
}

func (r revision) worked() bool {
	return r.status == common.StatusDeployed || r.status == common.StatusSuperseded
}

// plan returns how to bring a release to the desired state. The history starts with the oldest
// revision.
//
// Uninstalling a release deletes its data, and one that failed can be running or have adopted objects.
// So kelp repeats what has failed, with the same hooks. With reinstall, it uninstalls a release that it
// had deployed before.
func plan(history []revision, reinstall bool) []step {
	if len(history) == 0 {
		return []step{install}
	}
	last, again := history[len(history)-1], upgrade
	if (last.action == Installed || last.action == Adopted) && !slices.ContainsFunc(history, revision.worked) {
		again = install
	}
	deployedByKelp := slices.ContainsFunc(history, func(r revision) bool { return r.worked() && r.action != "" })
	switch {
	case last.status == common.StatusUninstalled, last.status == common.StatusUninstalling:
		return []step{uninstall, install}
	case last.status.IsPending():
		return []step{recoverRelease, again}
	case last.interrupted:
		return []step{again}
	case last.status == common.StatusFailed && reinstall && deployedByKelp:
		return []step{uninstall, install}
	}
	return []step{again}
}
