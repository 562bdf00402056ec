package leader

import (
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

func TestMachineIsUnattendedOnlyWhileItStaysAliveAndSilent(t *testing.T) {
	t.Parallel()
	now := time.Now()
	silent := standby.Machine{Alive: true}
	responding := standby.Machine{Alive: true, Survey: standby.Survey{Now: now}}
	var dead standby.Machine
	var p pairs
	for i, pass := range []struct {
		machine standby.Machine
		want    time.Duration
	}{{silent, 0}, {silent, pairsInterval}, {silent, 2 * pairsInterval}, {responding, 0}, {silent, 0}, {dead, 0}, {silent, 0}} {
		now = now.Add(pairsInterval)
		found := map[string]standby.Machine{"a": pass.machine}
		p.noteUnattended(found, now)
		if got := found["a"].Unattended; got != pass.want {
			t.Errorf("pass %d: got %s, want %s", i, got, pass.want)
		}
	}
}
