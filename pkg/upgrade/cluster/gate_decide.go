package cluster

import (
	"cmp"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis"
)

// maxProbes is on how many nodes one look starts a pod.
const maxProbes = 10

// hasBegun reports whether the turn of a node has come.
func hasBegun(s apis.UpgradeStatus) bool {
	return slices.ContainsFunc(s.Nodes, func(e apis.UpgradeNode) bool { return e.Started != nil })
}

// lastChanged returns the node whose turn has begun last.
func lastChanged(s apis.UpgradeStatus) (last apis.UpgradeNode) {
	for _, e := range s.Nodes {
		if e.Started != nil && !e.Started.Before(last.Started) {
			last = e
		}
	}
	return last
}

// passGate reports whether the gate lets the request go on. Otherwise it completes the status.
func (v View) passGate(s *apis.UpgradeStatus) bool {
	if v.needsNewRecord(*s) {
		s.Gate.Recorded = false
	}
	isRecorded := s.Gate != nil && s.Gate.Recorded
	noneBegins := allOver(*s) || v.pause() != ""
	switch {
	case !v.Spec.Gated():
		v.recordGlance(s)
		return true
	case anyBusy(*s):
		return true
	case !isRecorded && noneBegins:
		s.Gate = nil
		return true
	case !isRecorded:
		return v.record(s)
	}
	next := v.stageOf(*s)
	if v.Spec.Action != "" && allOver(*s) && next.node.Checked { // the other nodes were skipped, maybe hours later
		s.Gate.Passed = true
	}
	lacksFinalCheck := allOver(*s) && !s.Gate.Passed
	isChecked := next.node.Checked && !lacksFinalCheck
	if !hasBegun(*s) || isChecked {
		return true
	}
	s.Message = "checking the applications after " + next.node.Name
	if next.isTrial {
		s.Message = "checking the new gateway in a pod without visitors"
	}
	if slices.ContainsFunc(s.Nodes, needsUncordon) {
		return false
	}
	switch result := v.check(s, next); {
	case result == looking:
		return false
	case result == failing:
		v.failCheck(s, next)
		return false
	case next.isTrial:
		s.Gate.Trial = apis.TrialPassed
		s.Gate.Message = "waiting for the rollout of kelp's own components"
		return false
	}
	for i, e := range s.Nodes {
		s.Nodes[i].Checked = e.Started != nil
	}
	s.Gate.LastWell = new(metav1.NewTime(v.Now))
	s.Gate.Passed = allOver(*s)
	s.Message = ""
	return true
}

func (v View) failCheck(s *apis.UpgradeStatus, at stage) {
	if v.Look != nil && v.Look.IsTrial {
		s.Gate.Trial = apis.TrialFailed
	}
	s.Reason = apis.ReasonApplications
	v.fail(s, fmt.Sprintf("after %s, %s", at.node.Name, s.Gate.Message))
}

// stageOf returns the check that follows the last node so far.
func (v View) stageOf(s apis.UpgradeStatus) stage {
	switch {
	case awaitsTrial(v.Spec, s):
		return stage{node: lastChanged(s), awaitsRollout: !s.Gate.StuckBefore, isTrial: true}
	case allOver(s) && v.Spec.Action == "":
		return stage{node: lastChanged(s), settle: finalSettleTime, awaitsRollout: !s.Gate.StuckBefore}
	}
	return stage{node: lastChanged(s), settle: settleTime}
}

// awaitsTrial reports whether the trial of the new gateway is next. Until it passes, the leader keeps the old
// pods of the gateway; see apis.Upgrade.HoldsGateway.
func awaitsTrial(spec apis.UpgradeSpec, s apis.UpgradeStatus) bool {
	isGatedUpgrade := spec.Gated() && spec.Action == ""
	return isGatedUpgrade && allOver(s) && s.TakeBack == nil && s.Gate.Recorded && s.Gate.Trial == ""
}

// record keeps the applications that work at each look for some time, and tries a pod on each node. Only its
// first and its last look send requests. It reports whether the record is complete.
func (v View) record(s *apis.UpgradeStatus) bool {
	s.Message = "recording which applications work"
	c := v.openCheck(s)
	if !v.hasLookFor(c) {
		return false
	}
	g := s.Gate
	if missing := cmp.Or(v.Look.Missing, v.recordProbes(s)); missing != "" {
		g.Message = "could not check the applications: " + missing
		if v.Now.After(c.Deadline.Time) {
			v.fail(s, g.Message)
		}
		return false
	}
	if c.WellSince == nil {
		c.WellSince = new(metav1.NewTime(v.Now))
		g.Applications = v.Look.steady()
	}
	g.Applications = v.Look.confirm(g.Applications)
	isLast := c.Visit != apis.VisitFailed && v.hasWorkedFor(c, settleTime) && len(c.Probe) == 0
	if !isLast {
		c.Visit = apis.VisitFailed
		if v.hasWorkedFor(c, settleTime-lookInterval) && len(c.Probe) == 0 {
			c.Visit = apis.VisitSites
		}
		return false
	}
	g.Recorded = true
	g.LastWell = new(metav1.NewTime(v.Now))
	g.StuckBefore = v.Look.Rollout != ""
	g.Check = nil
	g.Message = describeRecord(g.Applications)
	s.Message = ""
	return true
}

// recordProbes stores the results of new pods, and names the nodes for the next ones. It returns why a result
// is unknown, or "".
func (v View) recordProbes(s *apis.UpgradeStatus) (missing string) {
	var untried []string
	for i := range s.Nodes {
		e := &s.Nodes[i]
		if e.State != "" || e.NewPod != "" || !v.node(e.Name).Ready {
			continue
		}
		result := v.Look.Probes[e.Name]
		e.NewPod = result.Reach
		if e.NewPod == "" {
			missing = cmp.Or(missing, result.Fault)
			untried = append(untried, e.Name)
		}
	}
	s.Gate.Check.Probe = untried[:min(len(untried), maxProbes)]
	return missing
}

// recordGlance keeps the only look that a gate gets before the start if it is not enforced.
func (v View) recordGlance(s *apis.UpgradeStatus) {
	switch {
	case v.Look == nil || s.Gate != nil:
	case v.Look.Missing != "":
		s.Gate = &apis.Gate{Message: "could not check the applications: " + v.Look.Missing}
	default:
		s.Gate = &apis.Gate{Recorded: true, Applications: v.Look.steady()}
	}
}

// beginReport lets such a gate look again after the end, so that it delays nothing.
func (v View) beginReport(s *apis.UpgradeStatus) {
	if s.Phase == apis.Done && !v.Spec.Gated() && s.Gate != nil && s.Gate.Recorded && hasBegun(*s) {
		v.openCheck(s)
	}
}

func (l Look) steady() (list []apis.Application) {
	for _, seen := range l.Applications {
		if seen.Fault == "" && !seen.Unsteady {
			list = append(list, seen.Application)
		}
	}
	return l.withoutBrokenSites(list)
}

// withoutBrokenSites removes the verdict of each site for which a request of this look has failed. That verdict
// needs several failed requests, so a broken site without visitors seems to work until some arrive.
func (l Look) withoutBrokenSites(list []apis.Application) []apis.Application {
	broken := map[string]bool{}
	for _, seen := range l.Applications {
		if seen.IsDown {
			broken[seen.ID] = true
		}
	}
	return slices.DeleteFunc(list, func(a apis.Application) bool { return a.URL == "" && broken[a.ID] })
}

// confirm returns the recorded applications that this look finds steady, too, with the same kind of response.
// A request that the look has not sent stays, unless its site is unsteady.
func (l Look) confirm(recorded []apis.Application) (confirmed []apis.Application) {
	seen := map[string]Seen{}
	for _, s := range l.Applications {
		seen[s.Key()] = s
	}
	for _, a := range recorded {
		now, found := seen[a.Key()]
		if !found && a.URL != "" {
			site := seen[apis.Application{ID: a.ID}.Key()]
			now = Seen{Application: a, Unsteady: site.Unsteady}
			found = true
		}
		if found && now.Fault == "" && !now.Unsteady && now.respondsAs(a) {
			confirmed = append(confirmed, a)
		}
	}
	return l.withoutBrokenSites(confirmed)
}

func describeRecord(list []apis.Application) string {
	var sites, workloads int
	for _, a := range list {
		switch {
		case a.Pods > 0:
			workloads++
		case a.URL == "":
			sites++
		}
	}
	return fmt.Sprintf("%d of the sites and %d of the workloads work steadily", sites, workloads)
}
