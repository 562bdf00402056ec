package standby

import (
	"testing"
	"time"
)

// replacing adds a second pair, which has no copy on c yet.
func replacing(s *scene) {
	next := Record{Pair: s.record.Pair, Stamp: Stamp{State: Free}, Created: s.Now}
	next.ID = "next"
	next.Standby = "c"
	s.Records = append(s.Records, next)
	s.Machines["a"].Sources["next"] = Source{}
	s.Machines["c"].Replicas["next"] = Replica{Pair: next.Pair}
}

func newCopy(age time.Duration) change {
	return func(s *scene) { s.Machines["c"].Replicas["next"] = Replica{Current: s.Now.Add(-age)} }
}

func TestOldStandbyStaysUntilNewOneIsComplete(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		old, next Action
		changes   []change
	}{
		"the first copy runs":                       {Wait, Wait, nil},
		"only the primary says that it is complete": {Wait, Wait, []change{func(s *scene) { s.Machines["a"].Sources["next"] = Source{Current: s.Now} }}},
		"it is complete":                            {End, Wait, []change{newCopy(0)}},
		"it has taken an hour":                      {Wait, Wait, []change{newCopy(time.Hour)}},
		"the primary has died":                      {Wait, Wait, []change{newCopy(0), down("a")}},
		"the new standby has died":                  {Wait, End, []change{newCopy(0), down("c")}},
		"the pods no longer fit there":              {Wait, End, []change{newCopy(0), crowded("c")}},
		"the same, and the old one is dead":         {End, Wait, []change{newCopy(0), crowded("c"), down("b")}},
		"a failover has deposed both":               {Promote, Wait, []change{down("a"), inState(Promoted), func(s *scene) { s.Records[1].State = Promoted }}},
	} {
		s := sceneWith(append([]change{cordoned, disarmed, replacing}, c.changes...))
		old := s.Decide(s.Records[0], ReplaceAfter)
		next := s.Decide(s.Records[1], ReplaceAfter)
		if old != c.old || next != c.next {
			t.Errorf("%s: the actions are %d and %d, want %d and %d", name, old, next, c.old, c.next)
		}
	}
}

func TestStandbyIsWherePodsFitIfPossible(t *testing.T) {
	t.Parallel()
	for want, changes := range map[string][]change{
		"c": {crowded("b")},
		"b": {crowded("b"), crowded("c")},
		"":  {cordoned, down("c")},
	} {
		if got, err := sceneWith(changes).Place(""); got != want {
			t.Errorf("got %q, want %q: %v", got, want, err)
		}
	}
}

func TestFullServerIsAskedForRoomOnlyIfStandbyIsDue(t *testing.T) {
	t.Parallel()
	full := machine("c", func(m *Machine) { m.Room = 0 })
	for name, c := range map[string]struct {
		asks    bool
		unwell  time.Duration
		changes []change
	}{
		"the standby is due":         {true, ReplaceAfter, []change{down("b"), full}},
		"it has only just gone down": {false, time.Minute, []change{down("b"), full}},
		"the other server has room":  {false, ReplaceAfter, []change{down("b")}},
		"the other server is down":   {false, ReplaceAfter, []change{down("b"), down("c")}},
		"a replacement has begun":    {false, ReplaceAfter, []change{replacing, down("b"), full}},
	} {
		s := sceneWith(c.changes)
		asks := s.AwaitsReplacement(s.record, c.unwell) && len(s.LackingRoom("b")) > 0
		if asks != c.asks {
			t.Errorf("%s: the leader asks for room: %t, want %t", name, asks, c.asks)
		}
	}
}
