package cluster

import (
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/host/fencing"
)

// maxInstance and maxProblem limit what one node adds to the status, in characters.
const maxInstance, maxProblem = 64, 500

// decideRestart is Decide for a restart or a reboot. It takes one node at a time. No wait is longer
// than the timeout, so that no node reboots long after the request.
func (v View) decideRestart() apis.UpgradeStatus {
	s := apis.UpgradeStatus{Phase: apis.Running, Epoch: v.Status.Epoch, Nodes: v.restartEntries()}
	if v.Restored {
		s.Phase, s.Message = apis.Failed, "cancelled, because the cluster was restored or reset after the request"
		for i, e := range s.Nodes {
			if e.Busy() {
				s.Nodes[i] = apis.UpgradeNode{Name: e.Name, Version: e.Version} // uncordonAbandoned uncordons it
			}
		}
		return s
	}
	if final, ok := finalStatus(s); ok {
		return final
	}
	if i := slices.IndexFunc(s.Nodes, apis.UpgradeNode.Busy); i >= 0 {
		s.Message = progressOf(v.Spec, s.Nodes[i])
		return s
	}
	if v.Spec.Paused {
		s.Phase, s.Message = apis.Paused, pausedMessage
		return s
	}
	now := metav1.NewTime(v.Now)
	next, waiting := v.nextRestart(s)
	if waiting == "" {
		s.Nodes[next].State, s.Nodes[next].Started = firstState(v.Spec), &now
		s.Message = progressOf(v.Spec, s.Nodes[next])
		return s
	}
	if s.Message, s.WaitingSince = waiting, v.Status.WaitingSince; s.WaitingSince == nil {
		s.WaitingSince = &now
	}
	if v.timedOut(s.WaitingSince) {
		s.Message = fmt.Sprintf("timed out after %s, %s", v.Timeout, waiting)
		return withFinalPhase(s, apis.Failed)
	}
	return s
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
	switch {
	case e.Over():
	case restarted && n.Ready: // also if the user was faster
		return ended(e, apis.Done, "", v.Now)
	case e.State == "" && answer.Request != "" && v.Spec.IfRequired && !required:
		return ended(e, apis.Skipped, "not required", v.Now)
	case problem != "" && (idle || e.State != ""):
		return ended(e, apis.Failed, problem, v.Now)
	case e.State == apis.Restarting && v.timedOut(e.Started):
		return ended(e, apis.Failed, fmt.Sprintf("not ready %s after the start of its %s", v.Timeout, noun(v.Spec)), v.Now)
	}
	return e
}

// timedOut reports whether a wait has taken too long. Time without a leader does not count: nodes
// cannot report while the only server reboots.
func (v View) timedOut(since *metav1.Time) bool {
	return since != nil && min(v.Now.Sub(since.Time), v.Now.Sub(v.LeaderSince)) > v.Timeout
}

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
		case e.State != "":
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
	if u.Status.Phase != "" || u.CreationTimestamp.Time.Before(current.At) {
		return u.Status.Epoch
	}
	return current.ID
}
