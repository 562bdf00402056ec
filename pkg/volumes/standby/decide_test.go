package standby

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/health"
)

// scene is an armed pair from a to b, in a cluster with the third server c.
type scene struct {
	View
	record  Record
	unwell  time.Duration
	misfits map[string]Misfit
}

func newScene() *scene {
	now := time.Date(2027, 1, 2, 3, 4, 5, 0, time.UTC)
	pair := Pair{ID: "pair", Claim: "shop/data", Directory: "dir", Subvolume: "uuid", Primary: "a", Standby: "b"}
	s := &scene{record: Record{Pair: pair, Stamp: Stamp{State: Armed}, Created: now.Add(-time.Hour)}}
	s.View = View{Now: now, Claim: pair.Claim, Mode: Auto, Node: "a", Directory: "dir", Records: []Record{s.record}, Machines: map[string]Machine{}}
	s.misfits = map[string]Misfit{}
	s.Misfit = func(server string) Misfit { return s.misfits[server] }
	for _, name := range []string{"a", "b", "c"} {
		survey := Survey{Now: now, Room: 100, Volumes: map[string]string{}, Sources: map[string]Source{}, Replicas: map[string]Replica{}}
		s.Machines[name] = Machine{Name: name, Server: true, Alive: true, Survey: survey}
	}
	s.Machines["a"].Volumes["dir"] = "uuid"
	s.Machines["a"].Sources["pair"] = Source{Auto: true, Armed: true}
	s.Machines["b"].Replicas["pair"] = Replica{Pair: pair, Current: now, Heard: now}
	return s
}

type change = func(*scene)

func sceneWith(changes []change) *scene {
	s := newScene()
	for _, apply := range changes {
		apply(s)
	}
	s.Records[0] = s.record
	return s
}

func down(name string) change {
	return func(s *scene) { s.Machines[name] = Machine{Name: name, Server: true, Err: errLost} }
}

func machine(name string, edit func(*Machine)) change {
	return func(s *scene) {
		m := s.Machines[name]
		edit(&m)
		s.Machines[name] = m
	}
}

func inState(state State) change { return func(s *scene) { s.record.State = state } }

func hourOld(idle, heard bool) change {
	return func(s *scene) {
		r := Replica{Pair: s.record.Pair, Current: s.Now.Add(-time.Hour), Idle: idle}
		if heard {
			r.Heard = s.Now
		}
		s.Machines["b"].Replicas["pair"] = r
	}
}

func forLong(s *scene)     { s.unwell = ReplaceAfter }
func withoutCopy(s *scene) { delete(s.Machines["b"].Replicas, "pair") }
func onStandby(s *scene)   { s.Node = "b" }
func restored(s *scene)    { s.Epoch = "next" }
func cordoned(s *scene)    { s.misfits["b"] = Misfit{Cause: "unschedulable", Forbidden: true} }
func disarmed(s *scene)    { s.Machines["a"].Sources["pair"] = Source{} }
func busy(s *scene)        { s.Busy = true }
func swapped(s *scene)     { s.Swapped = true }

func crowded(name string) change {
	return func(s *scene) { s.misfits[name] = Misfit{Cause: "Insufficient memory"} }
}

func TestPairEndsOnlyIfItsCopyIsNotNeeded(t *testing.T) {
	t.Parallel()
	demoted := machine("b", func(m *Machine) { m.Server = false })
	unmounted := machine("a", func(m *Machine) { m.Volumes, m.Unsuited = nil, "not btrfs" })
	answersPings := machine("a", func(m *Machine) { m.Alive = true })
	forAMinute := machine("a", func(m *Machine) { m.Unattended = time.Minute })
	for name, c := range map[string]struct {
		want    Action
		changes []change
	}{
		"all works":                             {Wait, nil},
		"the annotation is removed":             {End, []change{func(s *scene) { s.Mode = "" }}},
		"the annotation is mistyped":            {Assign, []change{func(s *scene) { s.Mode = Invalid }}},
		"a restore has replaced the data":       {End, []change{func(s *scene) { s.Machines["a"].Volumes["dir"] = "other" }}},
		"the volume is missing":                 {Wait, []change{demoted, func(s *scene) { clear(s.Machines["a"].Volumes) }}},
		"the standby is an agent now":           {End, []change{demoted}},
		"the same, and the primary is down":     {Wait, []change{demoted, down("a")}},
		"the standby has lost its disk":         {End, []change{withoutCopy}},
		"the standby reboots":                   {Wait, []change{down("b"), disarmed}},
		"the standby is dead":                   {Replace, []change{down("b"), disarmed, forLong}},
		"the same without another server":       {Wait, []change{down("b"), down("c"), disarmed, forLong}},
		"the pods fit on no server":             {Wait, []change{crowded("b"), crowded("c"), disarmed, forLong}},
		"a server dies during a move":           {Assign, []change{busy, down("c")}},
		"a move meets a promotion":              {Promote, []change{busy, inState(Promoted), down("a")}},
		"that move is past its swap":            {Wait, []change{busy, swapped, inState(Promoted), down("a")}},
		"the standby is cordoned":               {Assign, []change{cordoned}},
		"the cluster was restored":              {SetFree, []change{restored}},
		"the leader has freed it":               {Assign, []change{inState(Free)}},
		"the primary has lost its marker":       {SetFree, []change{func(s *scene) { clear(s.Machines["a"].Sources) }}},
		"the pods run on without kelp":          {SetFree, []change{down("a"), answersPings, forAMinute, hourOld(true, false)}},
		"the same, and the standby is down":     {SetFree, []change{down("a"), answersPings, forAMinute, down("b")}},
		"the primary dies, the standby is late": {Wait, []change{down("a"), answersPings, down("b")}},
		"it dies after the standby's restart":   {Wait, []change{down("a"), answersPings, hourOld(true, false)}},
		"the leader crashed after its verdict":  {Promote, []change{inState(Promoted), down("a"), restored}},
		"the primary is back before that":       {End, []change{inState(Promoted)}},
		"the former primary stays away":         {Wait, []change{inState(Promoted), onStandby, withoutCopy, down("a")}},
		"the former primary is back":            {SetAside, []change{inState(Promoted), onStandby, withoutCopy}},
		"it is back without its disk":           {Wait, []change{inState(Promoted), onStandby, withoutCopy, unmounted}},
		"a person has taken a backup":           {KeepCopy, []change{inState(Promoted), onStandby, down("a")}},
	} {
		s := sceneWith(c.changes)
		if got := s.Decide(s.record, s.unwell); got != c.want {
			t.Errorf("%s: the action is %d, want %d", name, got, c.want)
		}
	}
}

func TestOnlyCurrentCopyOfArmedPairIsPromoted(t *testing.T) {
	t.Parallel()
	for i, c := range []struct {
		want    string
		changes []change
	}{
		{"<nil>", nil},
		{"<nil>", []change{hourOld(true, false)}},
		{"behind", []change{hourOld(false, false)}},
		{"behind", []change{hourOld(true, true)}},
		{"shut down", []change{inState(Free)}},
		{"shut down", []change{restored}},
		{"does not respond", []change{down("b")}},
		{"has no copy", []change{withoutCopy}},
		{"cannot run on b", []change{cordoned}},
		{"fewer than three", []change{func(s *scene) { delete(s.Machines, "c") }}},
		{"several claims", []change{func(s *scene) { s.Shared.User = "pod db" }}},
		{"last restore", []change{func(s *scene) { s.Replaced = s.Now.Add(time.Second) }}},
	} {
		s := sceneWith(append(c.changes, down("a")))
		s.Died = s.Now
		if err := s.CheckFailover(); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("case %d: got %v, want %q", i, err, c.want)
		}
	}
}

func TestLagOfMinutesIsProblemWithItsCause(t *testing.T) {
	t.Parallel()
	s := newScene()
	if err := s.Judge(time.Time{}); err != nil {
		t.Fatal(err)
	}
	hourOld(false, true)(s)
	s.Machines["a"].Sources["pair"] = Source{Problem: "disk\nfull"}
	p, _ := errors.AsType[health.Problem](s.Judge(time.Time{}))
	if p.Code != health.StandbyLagging || !strings.HasSuffix(p.Cause, ": disk full") {
		t.Errorf("the problem is %#v", p)
	}
}

func TestCopyThatIsBeingPromotedDoesNotLag(t *testing.T) {
	t.Parallel()
	s := newScene()
	hourOld(false, true)(s)
	s.Records[0].State = Promoted
	s.Busy = true
	if err := s.Judge(time.Time{}); err != nil {
		t.Error(err)
	}
}

func TestMoveToStandbyIsNoProblem(t *testing.T) {
	t.Parallel()
	s := newScene()
	s.Node = s.record.Standby
	cordoned(s)
	if err := s.Judge(time.Time{}); err != nil {
		t.Error(err)
	}
}
