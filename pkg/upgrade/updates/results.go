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

// blockedLimit is how long work may be blocked without an alert.
const blockedLimit = 14 * 24 * time.Hour

// conclude draws the results of the Upgrades that have finished since the last time.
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
				s.Refused = with(s.Refused, left.Version)
			}
		}
	}
}

// noticeCancellation refuses a version whose request a person has deleted. Another request would take what it
// has broken for broken before, and could not take back its nodes.
func (s *State) noticeCancellation(f Facts) {
	exists := slices.ContainsFunc(f.Upgrades, func(u apis.Upgrade) bool { return u.Spec.Unattended && u.Spec.Version == s.Installing })
	if s.Installing != "" && !exists {
		s.Refused = with(s.Refused, s.Installing)
		text := fmt.Sprintf("the upgrade to kelp %s was deleted: a node that has begun keeps it unchecked, and no other follows; see kelp node list", s.Installing)
		s.tell(noticeCancelled, s.Installing, text, f.Now)
	}
	s.Installing = ""
	if u := f.active(); u != nil && u.Spec.Unattended {
		s.Installing = u.Spec.Version
	}
}

func (s *State) concludeUpgrade(u apis.Upgrade, now time.Time) {
	version, back := u.Spec.Version, u.Status.TakeBack
	isCleared := back != nil && back.Result == apis.NotCured && !slices.Contains(s.Suspected, version)
	if u.Status.Reason == apis.ReasonApplications {
		s.Suspected = with(s.Suspected, version)
	}
	switch {
	case u.Status.Reason == apis.ReasonRestored, u.Status.Reason == apis.ReasonApplications && !isCleared:
		s.Refused = with(s.Refused, version)
	case back != nil:
		s.Excused = with(s.Excused, version)
	}
	switch {
	case !u.Spec.Unattended:
	case u.Status.Phase == apis.Done:
		s.Summary.Install.unblock()
		s.tell(noticeInstalled, version, "installed kelp "+version+" on all nodes"+afterGate(u), now)
	case u.Status.RollbackCured():
		s.tell(noticeTakenBack, version, "took kelp "+version+" back, and will not try it again: "+u.Status.Message, now)
	default: // it is an alert
		s.Summary.Install.block(u.Status.Message, now)
	}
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

// announce tells each news once.
func (s *State) announce(f Facts) {
	for _, o := range s.Summary.Available {
		if !s.wasTakenBack(f, o.Version) {
			s.tellOnce(noticeAvailable, o.Version, o.line(f.Now), f.Now)
		}
	}
	for _, version := range f.withdrawn() {
		s.tellOnce(noticeWithdrawn, version, withdrawalOf(version), f.Now)
	}
	if i := slices.IndexFunc(f.Nodes, func(n Node) bool { return n.Report.NeedsReboot && n.Report.Packaged }); i >= 0 && f.Settings.Reboot {
		text := f.Nodes[i].Name + " needs a reboot, and was installed from a package; run on a server: kelp node reboot --all --if-required --check-applications"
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
