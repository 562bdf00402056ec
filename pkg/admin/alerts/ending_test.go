package alerts

import (
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

func TestAlertEndsOnlyOnEvidence(t *testing.T) {
	t.Parallel()
	var none observe.Evidence
	now := time.Now()
	hangs := agentHas(health.Problem{Code: health.DiskFailing, Object: "/mnt", Component: "disks"})
	restarted := observe.ReportOf(supervisor.Snapshot{Components: []supervisor.Status{{Name: "disks", State: supervisor.Ready, Started: now}}}, now)
	late := func(object, component string) observation {
		return agentHas(health.Problem{Code: issue.CheckFailed, Object: object, Component: component, Severity: health.Warning})
	}
	saved := observe.Evidence{Now: now}
	saved.Cluster.Snapshots = []apis.Snapshot{{Spec: apis.SnapshotSpec{Created: now}, Status: apis.SnapshotStatus{State: apis.SnapshotGood}}}
	site := func(unvisited map[string]time.Time, problems ...health.Problem) observation {
		return observation{survey: survey{Checked: []health.Code{issue.SiteDown}, Alerts: raised("", problems), Unvisited: unvisited}}
	}
	service := func(unanswered []string, problems ...health.Problem) observation {
		return observation{survey: survey{Checked: []health.Code{issue.ServiceDown}, Alerts: raised("", problems), Undecided: undecided(unanswered...)}}
	}
	refuses := service(nil, health.Problem{Code: issue.ServiceDown, Object: "broker"})
	siteFails := site(nil, health.Problem{Code: issue.SiteDown, Object: "shop", Component: names.Gateway})

	for name, c := range map[string]struct{ broken, blind, mended observation }{
		"the machine is silent":     {hangs, observed(none, observe.Machine{Name: "agent", Err: "timeout"}), agentHas()},
		"kelp keeps restarting":     {hangs, observed(none, observe.Machine{Name: "agent", Report: restarted}), agentHas()},
		"the disk is not checked":   {hangs, late("/mnt", "disks"), late("/other", "disks")},
		"the survey is late":        {agentHas(health.Problem{Code: issue.CertificateExpiring}), late("machine", ""), agentHas()},
		"a failure is forgotten":    {observed(none, leaderWith(health.Problem{Code: health.SnapshotFailed})), observed(none, leaderWith()), observed(saved, leaderWith())},
		"no sockets are reported":   {refuses, service([]string{"broker"}), service([]string{"other"})},
		"the visitors have left":    {siteFails, site(map[string]time.Time{"shop": {}}), site(nil)},
		"only a new pod gives hope": {siteFails, site(map[string]time.Time{"shop": {}}), site(map[string]time.Time{"shop": now.Add(time.Hour)})},
	} {
		s := newStory(t, config.AlertText)
		s.minute(c.broken)
		s.minute(c.broken)
		for range 10 {
			s.minute(c.blind)
		}
		if got := strings.Join(s.messages(), ""); strings.Contains(got, "RESOLVED") || newView(c.blind, nil).well(s.ledger) {
			t.Errorf("%s: the alert has ended, or the heartbeat goes on: %q", name, got)
		}
		s.minute(c.mended)
		s.minute(c.mended)
		if open := s.ledger.filter(alert.firing); len(open) > 0 {
			t.Errorf("%s: after the repair, these are open: %v", name, open)
		}
	}
}

func TestNewLeaderEndsNoAlertAtOnce(t *testing.T) {
	t.Parallel()
	v := newView(observed(observe.Evidence{}, leaderWith()), nil)
	for _, isNew := range []bool{true, false} {
		v.newTerm = isNew
		if v.covers(alert{Source: fromLeader}) == isNew {
			t.Errorf("the leader is new: %t, and the alert can end: %[1]t", isNew)
		}
	}
}

func TestSiteIsVisitedOnlyWhileItsAlertIsOpen(t *testing.T) {
	t.Parallel()
	works := observation{survey: survey{Checked: []health.Code{issue.SiteDown}, Hosts: map[string]string{"shop": "shop.example"}}}
	fails := works
	fails.survey.Alerts = raised("", []health.Problem{{Code: issue.SiteDown, Object: "shop", Component: names.Gateway}, {Code: issue.SiteDown, Object: "without-pods"}})
	s := newStory(t, config.AlertText)
	s.minute(fails)
	s.minute(fails)
	if got := newView(works, nil).revisits(s.ledger); len(got) != 1 || got[0] != (observe.Revisit{Site: "shop", Host: "shop.example"}) {
		t.Errorf("it visits %v, want only the shop", got)
	}
	s.minute(works)
	s.minute(works)
	if got := newView(works, nil).revisits(s.ledger); len(got) > 0 {
		t.Errorf("after the end of the alert, it visits %v", got)
	}
}
