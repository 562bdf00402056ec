package doctor

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/voters"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/node/floating"
)

func TestFailedListsAreOneLineForEachCause(t *testing.T) {
	t.Parallel()
	e := healthy()
	e.Cluster.Errs = map[string]string{
		"pods":   `Get "https://127.0.0.1:6443/api/v1/pods?limit=500": context deadline exceeded`,
		"jobs":   `client rate limiter Wait returned an error: context deadline exceeded`,
		"events": "forbidden",
	}
	var got []string
	for _, f := range checkRequests(e) {
		got = append(got, f.Text)
	}
	if want := []string{"cannot list events: forbidden", "cannot list jobs, pods: no answer came in time"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLateCheckBlamesDiskOnlyWithEvidence(t *testing.T) {
	t.Parallel()
	starved := Load{Pressure: &Pressure{CPU: 99}}
	for name, c := range map[string]struct {
		load Load
		age  time.Duration
		want health.Code
	}{
		"late":             {Load{}, diskTimeout, CheckFailed},
		"starved for long": {starved, time.Hour, CheckFailed},
		"hanging":          {Load{}, time.Hour, health.DiskFailing},
	} {
		s := slowSurvey{load: func() Load { return c.load }}
		s.began.Set(time.Now().Add(-c.age))
		if got := s.lateness(); got.Code != c.want {
			t.Errorf("%s: got %s, want %s", name, got.Code, c.want)
		}
	}
	if f := unfinishedChecks(starved); f.Level != Unknown {
		t.Errorf("the doctor of a starved machine says %+v", f)
	}
	if f := unfinishedChecks(Load{}); f.Cause != errDisk.Error() {
		t.Errorf("the doctor of an idle machine says %+v", f)
	}
}

func TestServerThatIsCutOffOffersNoReset(t *testing.T) {
	t.Parallel()
	own := voters.Member{Name: "main", Problem: "has no leader"}
	leader := voters.Member{Name: "b", Problem: "unreachable"}
	for name, d := range map[string]Datastore{
		"the third has a leader": {Members: []voters.Member{own, leader, {Name: "c", Reachable: true}}},
		"reads time out":         {Err: "timeout"},
		"no leader":              {Err: "timeout", NoLeader: true},
	} {
		e := healthy()
		e.Datastore = d
		e.Datastore.Kind = config.DatastoreEtcd
		e.Servers = []Connection{{Node: "b", Err: "i/o timeout"}, {Node: "c"}}
		r := Diagnose(e)
		if text := printed(t, r); r.Count(Problem) == 0 || strings.Contains(text, "lost quorum") || strings.Contains(text, "RESET") {
			t.Errorf("%s:\n%s", name, text)
		}
	}
}

func TestLostServersComeBeforeTheLoad(t *testing.T) {
	t.Parallel()
	fault{func(e *Evidence) {
		e.Load.Pressure = &Pressure{CPU: 99}
		e.Datastore = Datastore{Kind: config.DatastoreEtcd, Err: "context deadline exceeded"}
		e.Servers = []Connection{{Node: "b", Err: "i/o timeout"}, {Node: "c", Err: "i/o timeout"}}
	}, Problem, []string{"2 of 3 servers do not respond", "cut off", "permanently lost"}}.check(t, "busy server")
}

func TestDeadNodeHoldsNoAddress(t *testing.T) {
	t.Parallel()
	e := healthy()
	e.Floating = []floating.Status{{Node: "main", Claimants: []string{"b", "main"}}}
	e.Servers = []Connection{{Node: "b", Err: "i/o timeout"}}
	if got := checkFloating(e); len(got) != 1 || got[0].Level != Good {
		t.Errorf("got %+v", got)
	}
}
