package observe

import (
	"context"
	"testing"
	"time"
)

// It replaces the table, so it does not run in parallel.
func TestGoodResultIsUsedAgain(t *testing.T) {
	reads := 0
	fault := ""
	all := sources
	defer func() { sources = all }()
	defer recent.Clear()
	sources = []source{{name: "dns", scopes: verdicts, stage: withReach, maxAge: probeAge, read: func(_ context.Context, _ Evidence, found *Evidence) {
		reads++
		found.DNS.Err = fault
	}}}
	start := time.Now()
	for _, step := range []struct {
		name        string
		age         time.Duration
		fault, want string
		reads       int
	}{
		{"the first pass reads", 0, "", "", 1},
		{"a recent result hides a fault", time.Minute, "timeout", "", 1},
		{"an old result is replaced", probeAge, "timeout", "timeout", 2},
		{"a fault is read again", probeAge, "", "", 3},
	} {
		fault = step.fault
		e := Evidence{Scope: ForDaemon, Server: true, Now: start.Add(step.age)}
		e.options.Blames = func(e Evidence, _ Source) bool { return e.DNS.Err != "" }
		kept := e.recentResults()
		e.add(e.start(t.Context(), withReach, kept)())
		e.addKept(t.Context(), kept)
		if e.DNS.Err != step.want || reads != step.reads {
			t.Errorf("%s: got the error %q after %d reads", step.name, e.DNS.Err, reads)
		}
	}
}
