package doctor

import (
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/checks/network"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/voters"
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
	for _, f := range e.Gaps() {
		got = append(got, f.Text)
	}
	if want := []string{"cannot list events: forbidden", "cannot list jobs, pods: no answer came in time"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestServerThatIsCutOffOffersNoReset(t *testing.T) {
	t.Parallel()
	own := voters.Member{Name: "main", Problem: "has no leader"}
	leader := voters.Member{Name: "b", Problem: "unreachable"}
	for name, d := range map[string]observe.Datastore{
		"the third has a leader": {Members: []voters.Member{own, leader, {Name: "c", Reachable: true}}},
		"reads time out":         {Err: "timeout"},
		"no leader":              {Err: "timeout", NoLeader: true},
	} {
		e := healthy()
		e.Datastore = d
		e.Datastore.Kind = config.DatastoreEtcd
		e.Servers = []observe.Connection{{Node: "b", Err: "i/o timeout"}, {Node: "c"}}
		r := Diagnose(e)
		if text := printed(t, r); r.Count(issue.Problem) == 0 || strings.Contains(text, "lost quorum") || strings.Contains(text, "RESET") {
			t.Errorf("%s:\n%s", name, text)
		}
	}
}

func TestLostServersComeBeforeTheLoad(t *testing.T) {
	t.Parallel()
	fault{func(e *observe.Evidence) {
		e.Load.Pressure = &observe.Pressure{CPU: 99}
		e.Datastore = observe.Datastore{Kind: config.DatastoreEtcd, Err: "context deadline exceeded"}
		e.Servers = []observe.Connection{{Node: "b", Err: "i/o timeout"}, {Node: "c", Err: "i/o timeout"}}
	}, issue.Problem, []string{"2 of 3 servers do not respond", "cut off", "permanently lost"}}.check(t, "busy server")
}

func TestDeadNodeHoldsNoAddress(t *testing.T) {
	t.Parallel()
	e := healthy()
	e.Floating = []floating.Status{{Node: "main", Claimants: []string{"b", "main"}}}
	e.Servers = []observe.Connection{{Node: "b", Err: "i/o timeout"}}
	if got := issue.Group(network.CheckFloating(e)); len(got) != 1 || got[0].Level != issue.Good {
		t.Errorf("got %+v", got)
	}
}
