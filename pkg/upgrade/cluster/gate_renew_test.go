package cluster

import (
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/apis"
)

func TestFailureDuringAHoldCountsAgainstNoNode(t *testing.T) {
	t.Parallel()
	for action, changes := range map[apis.Action]string{"": "s1 s2 s3 a1", apis.Reboot: "s2 s3 a1 s1"} {
		w := inWindow(t, action)
		w.Nodes[0].Report.Hold = aptLock
		w.disturb = between(30*time.Minute, 9*time.Hour, stopDatabase)
		w.stepUntil(time.Hour)
		w.Nodes[0].Report.Hold = ""
		w.expect(changes, "Done")
	}
}

func TestFailureDuringAShortHoldCountsAgainstNoNode(t *testing.T) {
	t.Parallel()
	w := inWindow(t, "")
	w.Nodes[0].Report.Hold = aptLock
	w.disturb = between(time.Minute, 9*time.Hour, breakSite)
	w.stepUntil(3 * time.Minute)
	w.Nodes[0].Report.Hold = ""
	w.expect("s1 s2 s3 a1", "Done")
}

func TestNewRecordStillProtectsWhatWorks(t *testing.T) {
	t.Parallel()
	w := inWindow(t, "")
	w.Nodes[0].Report.Hold = aptLock
	w.disturb = once("s1", breakSite)
	w.stepUntil(time.Hour)
	w.Nodes[0].Report.Hold = ""
	w.expect("s1 -s1", "taken back, and the applications work")
}

func TestSkippedNodeCausesNoLateCheck(t *testing.T) {
	t.Parallel()
	w := inWindow(t, apis.Reboot)
	w.Nodes[0].Report.Hold = aptLock
	w.disturb = between(time.Hour, 9*time.Hour, breakSite)
	w.expect("s2 s3 a1", "Done")
	if !w.Status.Gate.Passed {
		t.Errorf("the gate is %+v", w.Status.Gate)
	}
}

func TestUpgradeThatHasBegunKeepsItsRecord(t *testing.T) {
	t.Parallel()
	w := inWindow(t, "")
	w.disturb = between(30*time.Minute, 9*time.Hour, breakSite)
	for !w.runs("s1", "v2") {
		w.step()
	}
	w.Work.Volumes = "a backup is running"
	w.stepUntil(time.Hour)
	w.Work.Volumes = ""
	w.expect("s1 s2 -s1 -s2", "taken back")
}
