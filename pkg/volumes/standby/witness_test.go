package standby

import (
	"testing"

	"github.com/kelp-project/kelp/pkg/internal/hint"
)

func TestRemedyIsForDeadServerAndNotForWitness(t *testing.T) {
	t.Parallel()
	s := sceneWith([]change{down("b"), machine("c", func(m *Machine) { m.Unsuited = "not btrfs" })})
	if _, err := s.Place(""); hint.Of(err) != "kelp doctor" {
		t.Errorf("the remedy for %v is %q", err, hint.Of(err))
	}
}
