package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis"
)

// agentsHeadStart is how long servers wait for agents on the way back. The gateway and DNS return only with
// the leader, so an absent agent must not keep them for longer.
const agentsHeadStart = time.Minute

// changedNodes returns the nodes to which this Upgrade has given the new version behind an enforced gate.
func (v View) changedNodes(s apis.UpgradeStatus) (names []string) {
	for _, e := range s.Nodes {
		if e.From != "" && e.From != e.Version && e.Version == v.Spec.Version {
			names = append(names, e.Name)
		}
	}
	return names
}

// whyNoWayBack returns why the old version of a node may not open what the new one has stored, or "".
func (v View) whyNoWayBack(s apis.UpgradeStatus, changed []string) string {
	var ofVersion string // for a node that has failed before its report
	for _, name := range changed {
		ofVersion = cmp.Or(ofVersion, v.node(name).Report.Line)
	}
	for _, name := range changed {
		before, now := s.Node(name).Line, cmp.Or(v.node(name).Report.Line, ofVersion)
		if before == "" || before != now {
			return fmt.Sprintf("%s had %s, and has %s", name, cmp.Or(before, "an older format"), cmp.Or(now, "not reported its format"))
		}
	}
	return ""
}

func (v View) statusOnWayBack(n Node, e apis.UpgradeNode) apis.UpgradeNode {
	switch limit := v.Timeout + minPatience; {
	case n.Ready && n.Version == e.From:
		return ended(e, apis.TakenBack, "", v.Now)
	case n.BackFailure != "":
		return ended(e, apis.Failed, n.BackFailure, v.Now)
	case v.timedOut(e.Started, limit):
		return ended(e, apis.Failed, fmt.Sprintf("not back after %s", limit), v.Now)
	}
	return e
}

// takeBack returns all agents at once, and then one server after the other. It waits for no window.
func (v View) takeBack(s *apis.UpgradeStatus) {
	back := s.TakeBack
	changed := v.changedNodes(*s)
	back.Waiting = slices.DeleteFunc(slices.Clone(back.Waiting), func(name string) bool { return !slices.Contains(changed, name) })
	s.Message = "taking the upgrade back: " + back.Cause
	for _, name := range slices.Clone(back.Waiting) {
		if !v.node(name).Server {
			v.sendBack(s, name)
		}
	}
	holdsServers := func(e apis.UpgradeNode) bool {
		goesFirst := v.node(e.Name).Server || !v.timedOut(e.Started, agentsHeadStart)
		return e.Busy() && goesFirst
	}
	switch {
	case slices.ContainsFunc(s.Nodes, holdsServers):
	case len(back.Waiting) > 0:
		v.sendServerBack(s)
	case anyBusy(*s), slices.ContainsFunc(s.Nodes, needsUncordon):
	case len(changed) > 0:
		v.endIncomplete(s, s.Node(changed[0]).Message)
	default:
		v.checkCure(s)
	}
}

func (v View) sendBack(s *apis.UpgradeStatus, name string) {
	e := &s.Nodes[slices.IndexFunc(s.Nodes, func(e apis.UpgradeNode) bool { return e.Name == name })]
	e.State = apis.TakingBack
	e.Started = new(metav1.NewTime(v.Now))
	e.Ended = nil
	e.Message = ""
	s.TakeBack.Waiting = slices.DeleteFunc(s.TakeBack.Waiting, func(other string) bool { return other == name })
}

// sendServerBack begins with the next server, unless its restart could cost the quorum. The only server
// that is not ready can go at once: the new version may be its trouble.
func (v View) sendServerBack(s *apis.UpgradeStatus) {
	waits := func(name string) bool { return slices.Contains(s.TakeBack.Waiting, name) }
	down := slices.DeleteFunc(slices.Clone(v.Nodes), func(n Node) bool { return !n.Server || n.Ready })
	switch problem := v.controlPlaneProblem(); {
	case len(down) == 1 && waits(down[0].Name):
		v.sendBack(s, down[0].Name)
	case problem == "":
		next := slices.IndexFunc(s.Nodes, func(e apis.UpgradeNode) bool { return waits(e.Name) }) // the leader is the last
		v.sendBack(s, s.Nodes[next].Name)
	case v.hasWaited(s, DefaultRestartTimeout):
		v.endIncomplete(s, "timed out "+problem)
	default:
		s.Message += "; " + problem
	}
}

func (v View) endIncomplete(s *apis.UpgradeStatus, why string) {
	s.TakeBack.Result = apis.Incomplete
	s.Message = fmt.Sprintf("%s; could not take back %s: %s", s.TakeBack.Cause, strings.Join(v.changedNodes(*s), ", "), why)
	endWith(s, apis.Failed)
}

// checkCure ends the request when it is known whether the applications work with the old version.
func (v View) checkCure(s *apis.UpgradeStatus) {
	switch v.check(s, stage{node: lastChanged(*s), settle: settleTime, afterTakeBack: true}) {
	case looking:
		return
	case working:
		s.TakeBack.Result = apis.Cured
		s.Message = s.TakeBack.Cause + "; taken back, and the applications work"
	case failing:
		s.TakeBack.Result = apis.NotCured
		s.Message = s.TakeBack.Cause + "; taken back, but afterwards " + s.Gate.Message
	}
	endWith(s, apis.Failed)
}
