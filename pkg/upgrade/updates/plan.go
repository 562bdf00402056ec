package updates

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/upgrade/cluster"
	"github.com/kelp-project/kelp/pkg/upgrade/releases"
)

// settleTime is how long a new leader waits. After a boot, the gate would not protect what is still starting.
const settleTime = 2 * time.Minute

// Node is the state of a node.
type Node = cluster.Node

// Facts is the input of Plan.
type Facts struct {
	Now      time.Time // in the time zone of the leader
	Leading  time.Duration
	Settings config.Updates
	Catalog  Catalog
	// Own is the release of the leader.
	Own releases.Release
	// Nodes has the servers first, and the leader last of them.
	Nodes       []Node
	Servers     int
	WithoutNode []string // servers
	EtcdProblem string
	Heartbeat   bool // alerts.heartbeat is set
	// Upgrades starts with the oldest.
	Upgrades []apis.Upgrade
}

// Decision is what to do once the state is stored. At most one field is set.
type Decision struct {
	Create *apis.UpgradeSpec
	Update *apis.Upgrade
	Delete *apis.Upgrade
}

// Plan advances the state, and decides. Each window gets one request, or a second after a failed reboot.
func Plan(s *State, f Facts) Decision {
	s.followClock(f.Now)
	concluded := s.Concluded
	s.conclude(f)
	s.notePostponed(f, concluded)
	due := s.summarize(f)
	s.announce(f)
	reboots := f.reboots()
	lacksList := f.Settings.Install && s.Summary.Problem != ""
	if due == nil && !lacksList && s.Summary.Install.passes(f.whyPatchesStop(), f.Now) {
		s.Summary.Install.unblock()
	}
	if len(reboots) == 0 {
		s.Summary.Reboot.unblock()
	}
	w := windowAt(f.Settings, f.Now)
	if u := f.active(); u != nil && u.Spec.Unattended && u.Spec.StartBefore != nil && !u.Spec.Paused {
		s.Busy = f.Now.UTC()
		amended := f.amend(*u, w)
		isAborted := amended != nil && amended.Spec.Abort != ""
		isKnown := f.hasFreshList() || f.Settings.URL == config.NoUpdatesURL
		isNoLongerDue := u.Spec.Action == "" && due == nil && isKnown
		isObsolete := isAborted || isNoLongerDue || f.hasMissedWindow(*u)
		// With nothing to take back, a failure would only be a false alarm.
		if !hasBegun(*u) && isObsolete {
			s.Installing = "" // so that the deletion does not count as a cancellation
			return Decision{Delete: u}
		}
		if !hasBegun(*u) && s.hasBetterTime(u.Spec.Version, w, f.Now) {
			s.Installing = ""
			s.Busy = time.Time{} // the same window gets the request again
			return Decision{Delete: u}
		}
		return Decision{Update: amended}
	}
	isSpent := !w.opened.After(s.Busy)
	// A second attempt cannot begin with the window, so a reboot that keeps failing would take every window.
	isSecondAttempt := due != nil && s.LastFailure.Version == due.Version
	followsFailedReboot := isSecondAttempt && !s.Upgraded && len(reboots) > 0
	isOpen := !isSpent || followsFailedReboot
	if !w.hasRoom(f.Now) || !isOpen || f.Leading < settleTime {
		return Decision{}
	}
	isDue := due != nil && s.isTimeToTry(due.Version, f.Now)
	mayInstall := isDue && f.hasFreshList() && s.Summary.Install.passes(f.whyNoUpgrade(*due), f.Now)
	mayReboot := !isSpent && len(reboots) > 0 && s.Summary.Reboot.passes(f.whyNoReboot(), f.Now)
	spec := apis.UpgradeSpec{Unattended: true, CheckApplications: true, StartBefore: new(metav1.NewTime(w.end()))}
	rebootsGoFirst := mayReboot && s.Upgraded // they take turns, so that one that fails starves no other
	switch {
	case mayInstall && !rebootsGoFirst:
		s.Summary.Install.retry()
		spec.Version = due.Version
		spec.URL = directoryOf(*due)
		spec.Checksums = due.Checksums
	case mayReboot:
		s.Summary.Reboot.retry()
		spec.Action = apis.Reboot
		spec.Nodes = reboots
		spec.IfRequired = true
		spec.Drain = true
	default:
		return Decision{}
	}
	s.Busy = f.Now.UTC()
	s.Upgraded = spec.Action == ""
	return Decision{Create: &spec}
}

// passes reports whether there is no obstacle, and otherwise records it.
func (t *Task) passes(obstacle string, now time.Time) bool {
	if obstacle != "" {
		t.block(obstacle, now)
	}
	return obstacle == ""
}

// retry drops the last obstacle, which may be gone. Its time counts until an attempt succeeds.
func (t *Task) retry() {
	if t.Blocked != "" {
		t.Blocked = "a new attempt has begun"
	}
}

// followClock keeps a clock that was set back from stopping all work until it has caught up.
func (s *State) followClock(now time.Time) {
	for _, t := range []*time.Time{&s.Busy, &s.Unlisted, &s.Summary.Install.Since, &s.Summary.Reboot.Since} {
		if t.After(now) {
			*t = now.UTC()
		}
	}
	s.Notices = slices.DeleteFunc(s.Notices, func(n Notice) bool { return now.Sub(n.Time).Abs() > noticeLife })
}

func (f Facts) active() *apis.Upgrade {
	if i := slices.IndexFunc(f.Upgrades, func(u apis.Upgrade) bool { return !u.Finished() }); i >= 0 {
		return &f.Upgrades[i]
	}
	return nil
}

// hasFreshList reports whether a withdrawal would be known.
func (f Facts) hasFreshList() bool {
	return f.Catalog.fault(f.Now) == "" && f.Now.Sub(f.Catalog.Tried).Abs() < windowInterval+fetchTimeout
}

// amend returns a request of the planner that must end, or may continue in this window. Otherwise it returns nil.
func (f Facts) amend(u apis.Upgrade, w window) *apis.Upgrade {
	listed := f.Catalog.List.Find(u.Spec.Version)
	isLate := !f.Now.Before(u.Spec.StartBefore.Time)
	hasNodesLeft := slices.ContainsFunc(u.Status.Nodes, func(n apis.UpgradeNode) bool { return n.State == "" })
	isWindowMoved := w.opened.IsZero() && !isLate
	isWithdrawn := listed == nil || !f.Catalog.offers(*listed) || listed.Manual
	switch {
	case u.Spec.Action != "" && !f.Settings.Reboot && !isLate, isWindowMoved:
		u.Spec.StartBefore = new(metav1.NewTime(f.Now))
	case u.Spec.Action != "", u.Spec.Abort != "":
		return nil
	case !f.Settings.Install && hasNodesLeft:
		u.Spec.Abort = "updates.install was turned off"
	case f.whoIsAhead(u.Spec.Version) != "" && hasNodesLeft:
		u.Spec.Abort = f.whoIsAhead(u.Spec.Version)
	case f.hasFreshList() && isWithdrawn:
		u.Spec.Abort = "its publisher has withdrawn the release from unattended upgrades"
	case !isLate || !w.hasRoom(f.Now):
		return nil
	case f.Catalog.fault(f.Now) != "": // a pause without an end would block all other work
		u.Spec.Abort = f.Catalog.fault(f.Now)
	case f.hasFreshList():
		u.Spec.StartBefore = new(metav1.NewTime(w.end()))
	default:
		return nil
	}
	return &u
}

// reboots returns the nodes that kelp should reboot.
func (f Facts) reboots() (names []string) {
	for _, n := range f.Nodes {
		if f.Settings.Reboot && n.Report.NeedsReboot && !n.Report.Packaged {
			names = append(names, n.Name)
		}
	}
	after := slices.Index(names, f.stuckAt()) + 1 // so that node keeps no other from its reboot
	return slices.Concat(names[after:], names[:after])
}

// stuckAt returns the node at which the last unattended reboot has failed, or "".
func (f Facts) stuckAt() string {
	for _, u := range f.Upgrades {
		i := slices.IndexFunc(u.Status.Nodes, func(n apis.UpgradeNode) bool { return n.State == apis.Failed })
		if i < 0 {
			i = slices.IndexFunc(u.Status.Nodes, func(n apis.UpgradeNode) bool { return n.State == "" })
		}
		if u.Spec.Unattended && u.Spec.Action == apis.Reboot && u.Status.Phase == apis.Failed && i >= 0 {
			return u.Status.Nodes[i].Name
		}
	}
	return ""
}

// whyNoWork returns why the cluster cannot spare a machine now, or "".
func (f Facts) whyNoWork() string {
	if u := f.active(); u != nil {
		return "the request " + u.Name + " is in progress or paused"
	}
	for _, n := range f.Nodes {
		switch {
		case !n.Ready:
			return "node " + n.Name + " is not ready"
		case n.Report.Line == "":
			return "node " + n.Name + " runs an older version of kelp that does not report its format: upgrade it yourself"
		}
	}
	if f.EtcdProblem != "" {
		return "etcd is not healthy: " + f.EtcdProblem
	}
	return ""
}

// whoIsAhead says which node an upgrade to a version would downgrade, or returns "".
func (f Facts) whoIsAhead(version string) string {
	if i := slices.IndexFunc(f.Nodes, func(n Node) bool { return releases.Compare(n.Version, version) > 0 }); i >= 0 {
		return "node " + f.Nodes[i].Name + " has a newer version than " + version
	}
	return ""
}

func (f Facts) whyNoUpgrade(to releases.Release) string {
	if ahead := f.whoIsAhead(to.Version); ahead != "" {
		return ahead
	}
	if i := slices.IndexFunc(f.Nodes, func(n Node) bool { return n.Report.Line != f.Own.Line() }); i >= 0 {
		return cmp.Or(f.whyNoWork(), "node "+f.Nodes[i].Name+" has another format or minor release than the leader: upgrade it yourself")
	}
	return f.whyNoWork()
}

const needsHeartbeat = "a single server reboots by itself only with alerts.heartbeat, " +
	"because nothing else would tell you if it does not return"

func (f Facts) lacksHeartbeat() bool { return f.Settings.Reboot && f.Servers < 2 && !f.Heartbeat }

func (f Facts) whyNoReboot() string {
	if f.lacksHeartbeat() {
		return needsHeartbeat
	}
	if i := slices.IndexFunc(f.Upgrades, apis.Upgrade.HoldsReboots); i >= 0 {
		return "an application has failed after a reboot; fix it, and then run: kelp kubectl delete upgrade " + f.Upgrades[i].Name
	}
	return f.whyNoWork()
}
