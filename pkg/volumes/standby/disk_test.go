package standby

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func deadDisk(name string, ago time.Duration) change {
	return machine(name, func(m *Machine) {
		m.Survey = Survey{Now: m.Now, Sources: m.Sources, DiskDied: m.Now.Add(-ago)}
		m.Err = ErrDiskDead
		m.Answered = true
	})
}

func readOnly(name string) change { return machine(name, func(m *Machine) { m.ReadOnly = true }) }

func TestDeadDiskFailsOverOnlyIfClaimWould(t *testing.T) {
	t.Parallel()
	dead := deadDisk("a", 0)
	for name, c := range map[string]struct {
		want    Action
		reason  string
		changes []change
	}{
		"it dies":                           {TakeOver, "<nil>", []change{dead}},
		"during a move":                     {TakeOver, "<nil>", []change{dead, busy}},
		"long ago, with a current copy":     {TakeOver, "<nil>", []change{deadDisk("a", time.Hour), hourOld(false, true)}},
		"the copy was behind":               {Wait, "behind", []change{dead, hourOld(false, true)}},
		"the pods do not fit":               {Assign, "cannot run", []change{dead, crowded("b")}},
		"a server is down":                  {Assign, "no quorum", []change{dead, down("c")}},
		"it is back":                        {Assign, "no lease", []change{dead, disarmed, inState(Free)}},
		"the claim is manual":               {Wait, "does not ask", []change{dead, disarmed, func(s *scene) { s.Mode = Manual }}},
		"the disk is only read-only":        {Wait, "<nil>", []change{readOnly("a")}},
		"that of the standby is":            {Assign, "read-only", []change{readOnly("b")}},
		"that of the standby is dead":       {Assign, "dead volume disk", []change{deadDisk("b", 0)}},
		"the leader dies after its verdict": {Promote, "<nil>", []change{dead, inState(Promoted)}},
		"kelp restarts on the node":         {Promote, "<nil>", []change{readOnly("a"), inState(Promoted)}},
		"the node boots without the disk":   {Promote, "<nil>", []change{inState(Promoted), func(s *scene) { clear(s.Machines["a"].Volumes) }}},
		"the old data waits for a repair":   {Wait, "no standby", []change{dead, inState(Promoted), onStandby, withoutCopy}},
	} {
		s := sceneWith(c.changes)
		got := s.Decide(s.record, 0)
		if err := s.CheckFailover(); got != c.want || !strings.Contains(fmt.Sprint(err), c.reason) {
			t.Errorf("%s: the action is %d, want %d: %v", name, got, c.want, err)
		}
	}
}
