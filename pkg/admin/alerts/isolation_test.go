package alerts

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
)

var withoutAPI = observe.Evidence{API: observe.API{Err: "timeout"}}

func downServer(name string) observe.Machine {
	return observe.Machine{Name: name, Server: true, Err: "timeout", Unreachable: true}
}

func alone() observation { return observed(withoutAPI, downServer("a"), downServer("b")) }

func TestIsolatedServerBlamesNoOther(t *testing.T) {
	t.Parallel()
	s := newStory(t, config.AlertText)
	s.minute(alone())
	s.minute(alone())
	got := strings.Join(s.messages(), "")
	if !strings.Contains(got, "ERROR: 2 of 3 servers do not respond") || !strings.Contains(got, "[ERROR no-quorum one]") || strings.Contains(got, "node-lost") {
		t.Errorf("the receiver got %q", got)
	}
}

func TestServerWithQuorumReportsLostOnes(t *testing.T) {
	t.Parallel()
	withLearners := observed(observe.Evidence{}, downServer("a"), downServer("b"))
	withMajority := observed(withoutAPI, downServer("a"), observe.Machine{Name: "b", Server: true})
	for name, e := range map[string]observation{"its API works": withLearners, "it reaches a majority": withMajority} {
		if _, lost := newView(e, nil).problems["node-lost  a"]; !lost {
			t.Errorf("%s: the lost server is not reported", name)
		}
	}
}

func TestUnsentOpinionsEndWithTheIsolation(t *testing.T) {
	t.Parallel()
	for down, want := range map[bool]int{true: 0, false: 2} {
		s := newStory(t, config.AlertText)
		s.down.Store(down)
		s.minute(alone())
		s.minute(alone())
		own := opinions{}
		own.note(ledger{}, s.ledger)
		own.withdraw(s.ledger)
		if len(s.ledger) != want {
			t.Errorf("the receiver was down: %t; the others learn of %v, want %d alerts", down, s.ledger, want)
		}
	}
}

func TestThawedServerDoesNotRestartAlertThatAnotherHasEnded(t *testing.T) {
	t.Parallel()
	failing := newView(agentHas(health.Problem{Code: "disk-low"}), nil)
	began := time.Now()
	alerts, clock := ledger{}, newTimers()
	clock.advance(alerts, failing, began)
	clock.advance(alerts, failing, began.Add(hold))
	known := maps.Clone(alerts)
	for _, a := range known {
		a.Ended = began.Add(2 * hold)
		alerts.put(a, a.Ended)
	}
	clock.forgetChanged(known, alerts)
	for want, after := range []time.Duration{4 * hold, 5 * hold} {
		clock.advance(alerts, failing, began.Add(after))
		if open := alerts.filter(alert.firing); len(open) != want {
			t.Errorf("after %s, %d alerts are open, want %d", after, len(open), want)
		}
	}
}

func TestAlertsOfIsolatedServerEndAfterItsRestart(t *testing.T) {
	t.Parallel()
	before := newStory(t, config.AlertText)
	before.minute(alone())
	before.minute(alone())
	own := opinions{}
	own.note(nil, before.ledger)
	file := unsharedFile{path: t.TempDir() + "/alerts.json"}
	file.save(t.Context(), before.ledger, own)

	after := newStory(t, config.AlertText)
	file = unsharedFile{path: file.path}
	file.load(t.Context(), after.ledger)
	after.minute(observed(observe.Evidence{}))
	after.minute(observed(observe.Evidence{}))
	if got := strings.Join(after.messages(), ""); !strings.Contains(got, "RESOLVED no-quorum") {
		t.Errorf("the receiver got %q", got)
	}
}
