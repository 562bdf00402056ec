package alerts

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/config"
)

var withoutAPI = evidence.Evidence{API: evidence.API{Err: "timeout"}}

func downServer(name string) evidence.Machine {
	return evidence.Machine{Name: name, Server: true, Err: "timeout", Unreachable: true}
}

func alone() observation { return observed(withoutAPI, downServer("a"), downServer("b")) }

func TestIsolatedServerBlamesNoOther(t *testing.T) {
	t.Parallel()
	s := newStory(t, config.AlertText)
	s.minute(alone())
	s.minute(alone())
	got := strings.Join(s.messages(), "")
	if !strings.Contains(got, "ERROR no-quorum one: 2 of 3 servers do not respond") || strings.Contains(got, "node-lost") {
		t.Errorf("the receiver got %q", got)
	}
}

func TestServerWithQuorumReportsLostOnes(t *testing.T) {
	t.Parallel()
	withLearners := observed(evidence.Evidence{}, downServer("a"), downServer("b"))
	withMajority := observed(withoutAPI, downServer("a"), evidence.Machine{Name: "b", Server: true})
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
