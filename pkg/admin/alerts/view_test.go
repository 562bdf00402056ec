package alerts

import (
	"maps"
	"slices"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/health"
)

func TestOneServerSends(t *testing.T) {
	t.Parallel()
	for want, servers := range map[string][]observe.Machine{
		"one": {{Name: "a", Server: true}, {Name: "b", Server: true}, leaderWith()},
		"b":   {downServer("a"), {Name: "b", Server: true}, {Name: "c", Server: true}},
	} {
		for _, self := range servers {
			got := observation{self: self.Name, machines: observe.Machines{List: servers}}.acts()
			if self.Err == "" && got != (self.Name == want) {
				t.Errorf("%s sends: %t, but the sender is %s", self.Name, got, want)
			}
		}
	}
}

func TestOnlyServersSpeakForTheLeader(t *testing.T) {
	t.Parallel()
	leader := leaderWith(health.Problem{Code: "failed", Object: "x", Component: "schedule"})
	v := newView(observed(observe.Evidence{}, leader, observe.Machine{Name: "agent", Report: leader.Report}), []string{"schedule"})
	if got := slices.Sorted(maps.Keys(v.problems)); !slices.Equal(got, []string{"failed  x", "failed agent x"}) {
		t.Errorf("got %q", got)
	}
}

func TestEndNeedsEvidence(t *testing.T) {
	t.Parallel()
	v := newView(observation{survey: survey{Nodes: []string{"lost", "no-kubelet"},
		Alerts: raised("", []health.Problem{{Code: issue.NodeLost, Object: "lost"}}), Checked: []health.Code{issue.NodeLost, issue.NodePressure},
	}}, nil)
	for a, want := range map[alert]bool{
		{Source: fromMachine, Node: "deleted"}:                          true,
		{Source: fromMachine, Node: "lost"}:                             false,
		{Source: fromMachine, Node: "no-kubelet"}:                       false,
		{Source: fromLeader}:                                            false,
		{Source: fromSurvey, Code: issue.SiteDown}:                      false,
		{Source: fromSurvey, Code: issue.NodePressure, Object: "lost"}:  false,
		{Source: fromSurvey, Code: issue.NodePressure, Object: "other"}: true,
	} {
		if v.covers(a) != want {
			t.Errorf("%s %s can end: want %t", a.Source, a.key(), want)
		}
	}
}

func TestWellMeansNoLastingError(t *testing.T) {
	t.Parallel()
	broken := newView(agentHas(health.Problem{Code: "x"}), nil)
	warned := newView(agentHas(health.Problem{Code: "x", Severity: health.Warning}), nil)
	noAPI := newView(observation{survey: survey{Alerts: raised("", []health.Problem{{Code: issue.APIUnavailable}})}}, nil)
	for name, right := range map[string]bool{
		"new error":                 broken.well(nil),
		"lasting error":             !broken.well(broken.problems),
		"error of a silent machine": !view{}.well(broken.problems),
		"repaired error":            newView(agentHas(), nil).well(broken.problems),
		"warning":                   warned.well(warned.problems),
		"no API":                    !noAPI.well(nil),
	} {
		if !right {
			t.Errorf("%s: wrong result", name)
		}
	}
}

func TestAlertOfSitePointsToTheDoctorOnce(t *testing.T) {
	t.Parallel()
	for remedy, want := range map[string]string{"": "kelp doctor", "kelp doctor": "kelp doctor", "kelp logs": "kelp doctor; kelp logs"} {
		v := newView(agentHas(health.Problem{Code: issue.SiteDown, Remedy: remedy}), nil)
		list := ledger(v.problems).filter(alert.firing)
		if len(list) != 1 || list[0].Remedy != want {
			t.Errorf("got %+v, want the remedy %q", list, want)
		}
	}
}

// raised returns the issues for the problems that a machine has reported, or the judge has found.
func raised(reporter string, problems []health.Problem) (list []issue.Issue) {
	for _, p := range problems {
		f := issue.FromProblem(p)
		f.Reporter = reporter
		list = append(list, f.Raise(p.Code, f.Severity(), p.Cause, p.Remedy))
	}
	return list
}

func undecided(services ...string) (list []issue.Issue) {
	for _, id := range services {
		list = append(list, issue.Undecided(issue.ServiceDown, id))
	}
	return list
}
