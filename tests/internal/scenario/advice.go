package scenario

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/advice"
	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// followed has a key for each scenario and kind of command that it has run.
var followed sync.Map

func scenarioOf(t *testing.T) string { return strings.Split(t.Name(), "/")[0] }

// CheckAdvice fails a scenario at its end unless it has run the commands that advice.Tested lists.
func CheckAdvice(t *testing.T) {
	t.Cleanup(func() {
		for _, kind := range advice.Tested[t.Name()] {
			if _, found := followed.Load(t.Name() + " " + kind); !found && !t.Failed() && !t.Skipped() {
				t.Errorf("the scenario has run no suggestion with %q", kind)
			}
		}
	})
}

// Advice are suggestions that the doctor has printed on a machine.
type Advice struct {
	from *Server
	next []string
}

// AdviceFor returns the suggestions of the findings that Contains matches.
func (s *Server) AdviceFor(d Diagnosis, level string, parts ...string) Advice {
	a := Advice{from: s}
	for _, f := range d.Answers {
		a.next = append(a.next, s.AdviceFor(Diagnosis{f.Effects}, level, parts...).next...)
		if f.Effects = nil; (Diagnosis{[]Finding{f}}).Contains(level, parts...) {
			a.next = append(a.next, f.Next...)
		}
	}
	return a
}

// Follow runs the first suggestion that contains a text, with pairs of placeholders and their values.
func (a Advice) Follow(t *testing.T, text string, placeholders ...string) {
	t.Helper()
	if err := a.Try(t, text, placeholders...); err != nil {
		t.Fatal(err)
	}
}

// FollowAll runs all suggestions that have a command.
func (a Advice) FollowAll(t *testing.T) {
	t.Helper()
	for _, next := range a.next {
		if script, _ := advice.Script(next); script != "" {
			a.Follow(t, next)
		}
	}
}

// Try is like Follow, for a command that shows a fault by failing.
func (a Advice) Try(t *testing.T, text string, placeholders ...string) error {
	t.Helper()
	i := slices.IndexFunc(a.next, func(next string) bool { return strings.Contains(next, text) })
	if i < 0 {
		t.Fatalf("no suggestion contains %q: %q", text, a.next)
	}
	return a.run(t.Context(), t, strings.NewReplacer(placeholders...).Replace(a.next[i]))
}

// look runs the suggestions that only read, if the scenario is one that tests advice.
func (a Advice) look(t *testing.T) {
	t.Helper()
	for _, next := range a.next {
		if script, _ := advice.Script(next); advice.OnlyReads(script) && advice.Tested[scenarioOf(t)] != nil {
			hosts.Eventually(t, Soon, "the suggested command works", func(ctx context.Context) error { return a.run(ctx, t, next) })
		}
	}
}

func (a Advice) run(ctx context.Context, t *testing.T, suggestion string) error {
	script, name := advice.Script(suggestion)
	if script == "" {
		return fmt.Errorf("%q has no command", suggestion)
	}
	host := a.from.Host
	for _, h := range Env.Lab.Hosts() {
		if h.Name == name {
			host = h
		}
	}
	r, err := host.Exec(ctx, "", "sh", "-euc", "cd /root; "+script)
	if err != nil {
		return err
	}
	for _, kind := range advice.Kinds(script) {
		followed.Store(scenarioOf(t)+" "+kind, true)
	}
	diagnoses := strings.HasSuffix(script, "kelp doctor") || strings.HasSuffix(script, "kelp status")
	if foundProblems := diagnoses && r.Code == 3; r.Code != 0 && !foundProblems {
		return fmt.Errorf("%s on %s: exit status %d: %s%s", script, host.Name, r.Code, r.Stdout, r.Stderr)
	}
	return nil
}
