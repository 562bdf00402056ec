package standby

import (
	"errors"
	"testing"
	"time"
)

func parkedFor(d time.Duration) change {
	return func(s *scene) {
		s.record.Parked = s.Now.Add(-d)
		s.Machines["b"].Replicas["pair"] = Replica{Pair: s.record.Pair, Current: s.record.Parked, Heard: s.record.Parked}
	}
}

func TestParkedCopyTakesOverOnlyFromNodeThatStaysAway(t *testing.T) {
	t.Parallel()
	early, late := parkedFor(9*time.Minute), parkedFor(RebootPatience)
	withoutKelp := machine("a", func(m *Machine) { m.Alive, m.Unattended = true, 5*time.Minute })
	withoutDisk := machine("a", func(m *Machine) { m.Volumes, m.Sources = nil, nil })
	for name, c := range map[string]struct {
		want    Action
		changes []change
	}{
		"the firmware is slow":              {Wait, []change{early, down("a")}},
		"kelp starts late":                  {Wait, []change{early, down("a"), withoutKelp}},
		"the disk is mounted late":          {Wait, []change{early, withoutDisk}},
		"the kernel does not boot":          {TakeOver, []change{late, down("a")}},
		"kelp does not start":               {TakeOver, []change{late, down("a"), withoutKelp}},
		"the kernel lacks btrfs":            {TakeOver, []change{late, withoutDisk}},
		"a move waits for the node":         {TakeOver, []change{late, down("a"), busy}},
		"the pods do not fit":               {Wait, []change{late, down("a"), crowded("b")}},
		"the standby has an older disk":     {Wait, []change{late, down("a"), hourOld(false, false)}},
		"the node is back without a marker": {SetFree, []change{late}},
		"the cluster was restored":          {SetFree, []change{late, down("a"), restored}},
	} {
		s := sceneWith(c.changes)
		if got := s.Decide(s.record, 0); got != c.want {
			t.Errorf("%s: the action is %d, want %d (%v)", name, got, c.want, s.CheckFailover())
		}
	}
}

func TestRebootIsNeitherFailoverNorProblem(t *testing.T) {
	t.Parallel()
	s := sceneWith([]change{parkedFor(9 * time.Minute), down("a")})
	s.Died = s.record.Parked.Add(2 * time.Minute)
	if err := s.CheckFailover(); !errors.Is(err, ErrRebooting) {
		t.Errorf("CheckFailover returned %v", err)
	}
	if err := s.Judge(s.Conclude(Verdict{}).Since); err != nil {
		t.Error(err)
	}
	if err := sceneWith([]change{parkedFor(RebootPatience), down("a")}).Judge(time.Time{}); err != nil {
		t.Errorf("at the takeover: %v", err)
	}
}
