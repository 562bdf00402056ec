package alerts

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/verdict"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
)

func alone() observation {
	return observation{
		self: "c", members: []string{"a", "b"}, unreachable: map[string]string{"a": "timeout", "b": "timeout"},
		survey: verdict.Survey{Problems: []health.Problem{{Code: verdict.APIUnavailable, Object: "c"}}},
	}
}

func TestIsolatedServerBlamesNoOther(t *testing.T) {
	t.Parallel()
	s := newStory(t, config.AlertText)
	s.minute(alone())
	s.minute(alone())
	got := strings.Join(s.messages(), "")
	if !strings.Contains(got, "ERROR no-quorum c: 2 of 3 servers do not respond") || strings.Contains(got, "node-lost") {
		t.Errorf("the receiver got %q", got)
	}
}

func TestServerWithQuorumReportsLostOnes(t *testing.T) {
	t.Parallel()
	withLearners := alone()
	withLearners.survey = verdict.Survey{}
	withMajority := alone()
	delete(withMajority.unreachable, "b")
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
