package standby

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

func withVoters(list ...Voter) change { return func(s *scene) { s.Voters = list } }

func TestListWarningAndLeaseFollowOneAnswer(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		reason  string
		mayArm  bool
		changes []change
	}{
		"all works":                      {"", true, nil},
		"a move copies the data":         {"", true, []change{busy}},
		"it is past its swap":            {"just replaced", true, []change{busy, swapped}},
		"the third server is down":       {"no quorum of servers", false, []change{down("c")}},
		"only its survey fails":          {"", true, []change{down("c"), machine("c", func(m *Machine) { m.Answered = true })}},
		"only its etcd is down":          {"no quorum of etcd", false, []change{withVoters(Voter{"a", true}, Voter{"b", true}, Voter{"c", false})}},
		"the others are learners":        {"no quorum of etcd", false, []change{withVoters(Voter{"a", true})}},
		"an agent needs no spare server": {"", true, []change{down("d"), machine("a", func(m *Machine) { m.Server = false })}},
		"probes are blocked":             {"probes", false, []change{func(s *scene) { s.Undetected = errors.New("no probes") }}},
		"the standby is down":            {"b does not respond", false, []change{down("b")}},
		"the standby has no memory":      {"Insufficient memory", false, []change{crowded("b")}},
		"the primary does not arm":       {"no lease", true, []change{inState(Free)}},
		"a transfer delays its pair":     {"no standby copy", false, []change{inState(Ended), busy}},
	} {
		s := sceneWith(c.changes)
		s.Machines["a"].Sources["pair"] = Source{Current: s.Now}
		verdict := s.Conclude(Verdict{})
		shown, reason := verdict.For(s.Serving(), s.Now)
		if shown != (c.reason == "") || !strings.Contains(reason, c.reason) || s.Assignment(s.record.Pair).Auto != c.mayArm {
			t.Errorf("%s: the verdict is %+v, and the assignment %+v", name, verdict, s.Assignment(s.record.Pair))
		}
		if err := s.Judge(verdict.Since); err != nil {
			t.Errorf("%s: warns at once: %v", name, err)
		}
		warning := s.Judge(s.Conclude(Verdict{Reason: "another", Since: s.Now.Add(-WarnAfter)}).Since)
		if (warning == nil) != shown || !strings.Contains(fmt.Sprint(warning), c.reason) {
			t.Errorf("%s: the warning is %v", name, warning)
		}
	}
}

func TestVerdictCountsOnlyWhileFreshAndForItsPair(t *testing.T) {
	t.Parallel()
	s := newScene()
	for name, c := range map[string]struct {
		verdict Verdict
		state   State
		want    bool
	}{
		"fresh":           {Verdict{Pair: "pair", Checked: s.Now}, Armed, true},
		"freed since":     {Verdict{Pair: "pair", Checked: s.Now}, Free, false},
		"old":             {Verdict{Pair: "pair", Checked: s.Now.Add(-time.Hour)}, Armed, false},
		"of another pair": {Verdict{Pair: "other", Checked: s.Now}, Armed, false},
		"none, armed":     {Verdict{}, Armed, true},
		"none, free":      {Verdict{}, Free, false},
	} {
		s.record.State = c.state
		if got, _ := c.verdict.For(s.record, s.Now); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
