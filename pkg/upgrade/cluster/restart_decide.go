package cluster

import (
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/host/fencing"
)

// maxInstance and maxProblem limit what one node adds to the status, in characters.
const maxInstance, maxProblem = 64, 500

// standbyPatience is how long the reboot that a person has requested waits for standby copies.
const standbyPatience = time.Minute

// decideRestart is Decide for a restart or a reboot. It takes one node at a time. No wait is longer
// than the timeout or the window, so that no node reboots long after the request.
func (v View) decideRestart() apis.UpgradeStatus {
	s := v.carriedStatus()
	s.Nodes = v.restartEntries()
	v.noteHolds(&s)
	if !v.proceeds(&s) {
		return s
	}
	if i := slices.IndexFunc(s.Nodes, apis.UpgradeNode.Busy); i >= 0 {
		s.Message = progressOf(v.Spec, s.Nodes[i])
		return s
	}
	if v.Spec.Paused {
		s.Phase, s.Message = apis.Paused, pausedMessage
		return s
	}
	if held := slices.IndexFunc(s.Nodes, v.isHeld); held >= 0 && !slices.ContainsFunc(s.Nodes, v.mayBegin) {
		s.Message = waitingForHold(s.Nodes[held])
		return s // the window limits this wait
	}
	now := metav1.NewTime(v.Now)
	next, waiting := v.nextRestart(s)
	if problem := v.node(s.Nodes[next].Name).Report.Answer.Problem; waiting == "" && problem != "" {
		s.Nodes[next] = ended(s.Nodes[next], apis.Failed, fmt.Sprintf("%.*s", maxProblem, problem), v.Now)
		return s
	}
	awaitsStandbys := v.Spec.Unattended || !v.timedOut(v.Status.WaitingSince, min(standbyPatience, v.Timeout/2))
	// The reboot before has often disarmed them for some seconds. A person's request does not fail for them.
	if waiting == "" && awaitsStandbys {
		waiting = v.awaitStandbys(&s.Nodes[next])
	}
	if waiting == "" {
		s.Nodes[next].State, s.Nodes[next].Started = firstState(v.Spec), &now
		s.Message = progressOf(v.Spec, s.Nodes[next])
		return s
	}
	s.Message = waiting
	v.limitWait(&s, v.Timeout)
	return s
}

// awaitStandbys records which standby copies the reboot of a node needs. It returns what that
// reboot waits for, or "".
func (v View) awaitStandbys(e *apis.UpgradeNode) (waiting string) {
	if v.Spec.Action != apis.Reboot || v.AutoClaims == nil {
		return ""
	}
	claims, err := v.AutoClaims(e.Name)
	if err != nil {
		return fmt.Sprintf("waiting for the standby copies of %s: %v", e.Name, err)
	}
	e.Standbys = claims
	return ""
}

// restartEntries returns the new status of the nodes that the request is for, in their order.
func (v View) restartEntries() (entries []apis.UpgradeNode) {
	last, named, idle := map[string]apis.UpgradeNode{}, map[string]bool{}, !slices.ContainsFunc(v.Status.Nodes, apis.UpgradeNode.Busy)
	for _, name := range v.Spec.Nodes {
		named[name] = true
	}
	for _, e := range v.Status.Nodes {
		last[e.Name] = e
		// The next node may not come back either.
		if _, exists := v.nodes[e.Name]; !exists && (e.State == apis.Restarting || e.State == apis.Failed) {
			entries = append(entries, ended(e, apis.Failed, "its Node was deleted before it was ready again", v.Now))
		}
	}
	for _, n := range v.Nodes {
		if e, listed := last[n.Name]; listed || named[n.Name] || len(named) == 0 && !n.JoinedLater {
			entries = append(entries, v.restartStatus(n, e, idle))
		}
	}
	sortNodes(v, entries)
	slices.SortStableFunc(entries, func(a, b apis.UpgradeNode) int {
		return slices.Index(v.Spec.Nodes, a.Name) - slices.Index(v.Spec.Nodes, b.Name)
	})
	return entries
}

// restartStatus returns the new status of a node. Idle is whether no node is drained or restarted.
func (v View) restartStatus(n Node, e apis.UpgradeNode, idle bool) apis.UpgradeNode {
	e.Name, e.Version = n.Name, n.Version
	answer := n.Report.Answer
	instance, problem := fmt.Sprintf("%.*s", maxInstance, answer.Instance), fmt.Sprintf("%.*s", maxProblem, answer.Problem)
	if e.Instance == "" {
		e.Instance = instance
	}
	restarted := instance != "" && instance != e.Instance
	required := n.Report.NeedsReboot
	if v.Spec.Action == apis.Restart {
		required = len(n.Report.NeedsRestart) > 0
	}
	failsEarly := idle && !v.Spec.Unattended // unattended, the nodes before it get their turn
	problemCounts := failsEarly || e.State != ""
	switch {
	case e.Over():
	case restarted && n.Ready: // also if the user was faster
		return ended(e, apis.Done, "", v.Now)
	case e.State == "" && answer.Request != "" && v.Spec.IfRequired && !required:
		return ended(e, apis.Skipped, "not required", v.Now)
	case e.State == "" && v.windowHasEnded():
		return ended(e, apis.Skipped, "the window has ended", v.Now)
	case problem != "" && problemCounts:
		return ended(e, apis.Failed, problem, v.Now)
	case e.State == apis.Restarting && v.timedOut(e.Started, v.Timeout):
		return ended(e, apis.Failed, fmt.Sprintf("not ready %s after the start of its %s", v.Timeout, noun(v.Spec)), v.Now)
	}
	return e
}

// timedOut reports whether a wait has taken too long. Time without a leader does not count: nodes
// cannot report while the only server reboots.
func (v View) timedOut(since *metav1.Time, limit time.Duration) bool {
	return since != nil && min(v.Now.Sub(since.Time), v.Now.Sub(v.LeaderSince)) > limit
}

// mayBegin reports whether a node waits for nothing but its turn. Such nodes pass a node that is held.
func (v View) mayBegin(e apis.UpgradeNode) bool { return e.State == "" && !v.isHeld(e) }

// nextRestart returns the index of the node whose turn it is, or what the request is waiting for.
func (v View) nextRestart(s apis.UpgradeStatus) (next int, waiting string) {
	if problem := v.controlPlaneProblem(); problem != "" {
		return 0, problem
	}
	for _, e := range s.Nodes {
		if e.State == apis.Done && !v.node(e.Name).Ready {
			return 0, fmt.Sprintf("waiting for %s, which is not ready after its %s", e.Name, noun(v.Spec))
		}
	}
	for i, e := range s.Nodes {
		n := v.node(e.Name)
		switch {
		case !v.mayBegin(e):
			continue
		case n.Ready && n.Report.Answer.Instance != "":
			return i, ""
		case waiting != "":
		case n.Ready:
			waiting = fmt.Sprintf("waiting for %s to confirm the request", e.Name)
		default:
			waiting = fmt.Sprintf("waiting for %s, which is not ready", e.Name)
		}
		if n.Server || len(v.Spec.Nodes) > 0 { // servers and named nodes keep their order, other agents pass each other
			break
		}
	}
	return 0, waiting
}

// epochOf returns the ID of the epoch in which an Upgrade was created, if the current one is given.
func epochOf(u apis.Upgrade, current fencing.Epoch) string {
	isRecorded := u.Status.Phase != ""
	if isRecorded || u.CreationTimestamp.Time.Before(current.At) {
		return u.Status.Epoch
	}
	return current.ID
}
