package updates

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/health"
)

const (
	// blockedLimit is how long work may be blocked without an alert.
	blockedLimit = 14 * 24 * time.Hour
	// retryDistance separates the times of day of two attempts. Each window has room for that, because a request
	// can begin in its first two hours.
	retryDistance = 45 * time.Minute
)

// conclude processes the results of the Upgrades that have finished since the last time.
func (s *State) conclude(f Facts) {
	s.noticeCancellation(f)
	known := s.Concluded
	s.Concluded = nil
	for _, u := range f.Upgrades {
		if !u.Finished() {
			continue
		}
		s.Concluded = append(s.Concluded, u.UID)
		switch {
		case slices.Contains(known, u.UID):
		case u.Spec.Action == "":
			s.concludeUpgrade(u, f.Now)
		case u.Spec.Unattended:
			s.concludeReboot(u, f.Now)
		}
	}
	for _, n := range f.Nodes { // such a node can leave the cluster
		for _, left := range n.Report.Left {
			if !left.ByUpgrade && f.Catalog.List.Find(left.Version) != nil {
				s.Blocked = with(s.Blocked, left.Version)
			}
		}
	}
}

// noticeCancellation blocks a version whose request a person has deleted. A retry would treat the applications
// that this upgrade broke as already broken, and could not take back its nodes.
func (s *State) noticeCancellation(f Facts) {
	exists := slices.ContainsFunc(f.Upgrades, func(u apis.Upgrade) bool { return u.Spec.Unattended && u.Spec.Version == s.Installing })
	if s.Installing != "" && !exists {
		s.Blocked = with(s.Blocked, s.Installing)
		text := "the upgrade to kelp " + s.Installing + " was deleted: nodes that have started keep the new version unchecked; " +
			"the others are not upgraded; to see their versions, run: kelp node list"
		s.tell(noticeCancelled, s.Installing, text, f.Now)
	}
	s.Installing = ""
	if u := f.active(); u != nil && u.Spec.Unattended {
		s.Installing = u.Spec.Version
	}
}

func (s *State) concludeUpgrade(u apis.Upgrade, now time.Time) {
	version := u.Spec.Version
	switch {
	case s.blocksVersion(u):
		s.Blocked = with(s.Blocked, version)
	case u.Status.TakeBack != nil:
		s.Retryable = with(s.Retryable, version)
	}
	if u.Status.Reason == apis.ReasonApplications {
		s.FailedOnce = with(s.FailedOnce, version)
		s.LastFailure = Attempt{Version: version, Began: timeOfFailure(u).UTC()}
	}
	switch {
	case !u.Spec.Unattended:
	case u.Status.Phase == apis.Done:
		s.Summary.Install.unblock()
		s.tell(noticeInstalled, version, "installed kelp "+version+" on all nodes"+afterGate(u), now)
	case u.Status.RollbackCured() && slices.Contains(s.Blocked, version):
		s.tell(noticeTakenBack, version, "took kelp "+version+" back, and will not try it again: "+u.Status.Message, now)
	case u.Status.RollbackCured():
		s.tell(noticeTakenBack, version, "took kelp "+version+" back, and will try it once more in a later window: "+u.Status.Message, now)
	default: // it is an alert
		s.Summary.Install.block(u.Status.Message, now)
	}
}

// blocksVersion reports whether the result of an upgrade rules out another attempt. The first failure of
// applications may be a coincidence. The nodes themselves report a version that did not start.
func (s *State) blocksVersion(u apis.Upgrade) bool {
	if u.Status.Reason != apis.ReasonApplications {
		return u.Status.Reason == apis.ReasonRestored
	}
	isTakenBack := u.Status.TakeBack != nil && u.Status.TakeBack.Result != apis.Incomplete
	hasExposedSite := u.Status.Gate != nil && u.Status.Gate.Exposed
	return !isTakenBack || hasExposedSite || slices.Contains(s.FailedOnce, u.Spec.Version)
}

// isTimeToTry keeps the second attempt away from the time of day of the first attempt, at which a nightly job
// may interrupt a site.
func (s *State) isTimeToTry(version string, now time.Time) bool {
	const fullDay = 24 * time.Hour
	if s.LastFailure.Version != version {
		return true
	}
	first := sameOnWall(s.LastFailure.Began.In(now.Location()), time.UTC)
	apart := sameOnWall(now, time.UTC).Sub(first).Abs() % fullDay
	return min(apart, fullDay-apart) >= retryDistance
}

// hasBetterTime reports whether a second attempt has waited until the time of day of the first attempt, and can
// begin later in the window. The same nightly Job can hold both attempts until the same minute.
func (s *State) hasBetterTime(version string, w window, now time.Time) bool {
	if version == "" || s.isTimeToTry(version, now) {
		return false
	}
	for later := now; w.hasRoom(later); later = later.Add(time.Minute) {
		if s.isTimeToTry(version, later) {
			return w.hasRoom(later.Add(settleTime))
		}
	}
	return false
}

// timeOfFailure returns when the way back of a request has begun. A request can wait for hours after its creation.
func timeOfFailure(u apis.Upgrade) time.Time {
	var starts []time.Time
	for _, n := range u.Status.Nodes {
		if n.Started != nil {
			starts = append(starts, n.Started.Time)
		}
	}
	if len(starts) == 0 {
		return u.CreationTimestamp.Time
	}
	return slices.MinFunc(starts, time.Time.Compare)
}

// secondAttempts returns a line for each available release that failed once, and that kelp will try again.
func (s *State) secondAttempts(offers []Offer) (lines []string) {
	for _, o := range offers {
		if o.Obstacle == "" && slices.Contains(s.FailedOnce, o.Version) {
			lines = append(lines, "kelp "+o.Version+" was taken back because an application failed; "+
				"kelp tries it once more, at another time of day")
		}
	}
	return lines
}

func (s *State) concludeReboot(u apis.Upgrade, now time.Time) {
	var rebooted []string
	for _, n := range u.Status.Nodes {
		if n.State == apis.Done && n.Started != nil {
			rebooted = append(rebooted, n.Name)
		}
	}
	switch {
	case u.Status.Phase == apis.Failed: // it is an alert
		s.Summary.Reboot.block(u.Status.Message, now)
	case len(rebooted) > 0:
		s.Summary.Reboot.unblock()
		s.tell(noticeRebooted, u.Name, "rebooted "+strings.Join(rebooted, ", ")+afterGate(u), now)
	}
}

func afterGate(u apis.Upgrade) string {
	if g := u.Status.Gate; g != nil && g.Passed {
		return "; " + g.Message
	}
	return ""
}

// announce sends each notice once.
func (s *State) announce(f Facts) {
	for _, o := range s.Summary.Available {
		if !s.wasTakenBack(f, o.Version) && !slices.Contains(s.FailedOnce, o.Version) {
			s.tellOnce(noticeAvailable, o.Version, o.line(f.Now), f.Now)
		}
	}
	for _, version := range f.withdrawn() {
		s.tellOnce(noticeWithdrawn, version, withdrawalOf(version), f.Now)
	}
	if i := slices.IndexFunc(f.Nodes, func(n Node) bool { return n.Report.NeedsReboot && n.Report.Packaged }); i >= 0 && f.Settings.Reboot {
		text := f.Nodes[i].Name + " needs a reboot, but kelp does not reboot a node that was installed from a package; " +
			"run on a server: kelp node reboot --all --if-required --check-applications"
		s.tellOnce(noticeRebootRequired, "nodes", text, f.Now)
	} else {
		s.Announced = without(s.Announced, noticeRebootRequired+" nodes")
	}
	if s.Summary.Problem == "" {
		s.Unlisted = time.Time{}
	} else {
		s.Unlisted = cmp.Or(s.Unlisted, f.Now.UTC())
	}
}

// problems returns what needs an alert: wrong settings at once, and anything else after two weeks.
func (s *State) problems(f Facts) error {
	var list []error
	add := func(object, cause string) {
		list = append(list, health.Problem{Code: health.UpdatesBlocked, Object: object, Cause: cause})
	}
	addIfOld := func(object string, t Task) {
		if !t.Since.IsZero() && f.Now.Sub(t.Since) >= blockedLimit {
			add(object, fmt.Sprintf("%s are blocked since %s: %s", object, t.Since.Format(time.DateOnly), t.Blocked))
		}
	}
	switch {
	case !f.Settings.Install:
	case f.Catalog.URL == "" || f.Catalog.NoKey:
		add("patches", "updates.install is set, but "+s.Summary.Problem)
	case s.Summary.Problem != "":
		addIfOld("patches", Task{Blocked: s.Summary.Problem, Since: cmp.Or(s.Summary.Install.Since, s.Unlisted)})
	default:
		addIfOld("patches", s.Summary.Install)
	}
	if f.lacksHeartbeat() {
		add("reboots", needsHeartbeat)
	} else {
		addIfOld("reboots", s.Summary.Reboot)
	}
	return errors.Join(list...)
}
