package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis"
)

// carriedStatus returns a status without nodes that has copies of what outlasts a decision.
func (v View) carriedStatus() apis.UpgradeStatus {
	s := apis.UpgradeStatus{Phase: apis.Running, Epoch: v.Status.Epoch, Reason: v.Status.Reason}
	if v.Status.Gate != nil {
		s.Gate = new(*v.Status.Gate)
	}
	if s.Gate != nil && s.Gate.Check != nil {
		s.Gate.Check = new(*s.Gate.Check)
	}
	if v.Status.TakeBack != nil {
		s.TakeBack = new(*v.Status.TakeBack)
	}
	return s
}

// proceeds reports whether the request goes on with its nodes. Otherwise it completes the status: the
// request has ended, is on its way back, or waits at the gate.
func (v View) proceeds(s *apis.UpgradeStatus) bool {
	failed := slices.IndexFunc(s.Nodes, func(e apis.UpgradeNode) bool { return e.State == apis.Failed })
	switch {
	case v.Restored:
		cancelAfterRestore(s)
	case s.TakeBack != nil:
		v.takeBack(s)
	case failed >= 0:
		v.fail(s, s.Nodes[failed].Name+": "+s.Nodes[failed].Message)
	case v.Spec.Abort != "" && !anyBusy(*s):
		v.fail(s, v.Spec.Abort)
	case !v.passGate(s):
	case allOver(*s):
		endWith(s, apis.Done)
		v.beginReport(s)
	default:
		return true
	}
	return false
}

func cancelAfterRestore(s *apis.UpgradeStatus) {
	s.Phase = apis.Failed
	s.Reason = apis.ReasonRestored
	s.Message = "cancelled, because the cluster was restored or reset after the request; each node keeps the version that it has"
	s.Gate = nil
	for i, e := range s.Nodes {
		if e.Busy() {
			s.Nodes[i] = apis.UpgradeNode{Name: e.Name, Version: e.Version} // uncordonAbandoned uncordons it
		}
	}
}

// fail ends the request, or begins its way back.
func (v View) fail(s *apis.UpgradeStatus, cause string) {
	s.Message = cause
	s.WaitingSince = nil
	if s.Gate != nil {
		s.Gate.Check = nil
	}
	changed := v.changedNodes(*s)
	switch obstacle := v.whyNoWayBack(*s, changed); {
	case len(changed) == 0:
		endWith(s, apis.Failed)
	case obstacle != "":
		s.Message += "; not taken back: " + obstacle
		endWith(s, apis.Failed)
	default:
		s.TakeBack = &apis.TakeBack{Cause: cause, Waiting: changed}
		v.takeBack(s)
	}
}

// limitWait fails a request that has waited too long for what its message names.
func (v View) limitWait(s *apis.UpgradeStatus, limit time.Duration) {
	if v.hasWaited(s, limit) {
		v.fail(s, fmt.Sprintf("timed out after %s, %s", limit, s.Message))
	}
}

// hasWaited records that the request waits, and reports whether it has done so for longer than a limit.
func (v View) hasWaited(s *apis.UpgradeStatus, limit time.Duration) bool {
	s.WaitingSince = cmp.Or(v.Status.WaitingSince, new(metav1.NewTime(v.Now)))
	return v.timedOut(s.WaitingSince, limit)
}

// endWith sets the final phase once all cordoned nodes are uncordoned.
func endWith(s *apis.UpgradeStatus, phase string) {
	if !slices.ContainsFunc(s.Nodes, needsUncordon) {
		s.Phase = phase
	}
}

// needsUncordon reports whether the upgrade of a node is finished and the node is still cordoned.
func needsUncordon(n apis.UpgradeNode) bool { return n.Cordoned && n.Over() }

func allOver(s apis.UpgradeStatus) bool {
	return !slices.ContainsFunc(s.Nodes, func(n apis.UpgradeNode) bool { return !n.Over() })
}
