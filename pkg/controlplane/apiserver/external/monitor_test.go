package external

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/health"
)

func sourceOf(service Service) []Source {
	return []Source{{Load: func() ([]Service, error) { return []Service{service}, nil }}}
}

// lastingProblem returns the text of the problem of a service whose state does not change, or "<nil>".
func lastingProblem(t *testing.T, service Service, err error) string {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	m := NewMonitor(sourceOf(service))
	if err := m.Check(t.Context()); err != nil {
		t.Errorf("a single failure is a problem: %v", err)
	}
	return fmt.Sprint(m.Check(t.Context()))
}

func TestOnlyRepeatedFailuresAreWarnings(t *testing.T) {
	t.Parallel()
	var result error
	m := NewMonitor(sourceOf(Service{name: "audit webhook", probe: func(context.Context) error { return result }}))
	refused := errors.New("refused\n\x1b[2J")
	for i, step := range []struct {
		result   error
		reported bool
	}{{refused, false}, {nil, false}, {refused, false}, {refused, true}, {refused, true}, {nil, false}} {
		result = step.result
		tracker := health.NewTracker("apiserver")
		health.Report(tracker.Context(t.Context()), health.ExternalFailing, m.Check(t.Context()))
		problems := tracker.Problems()
		if (len(problems) > 0) != step.reported {
			t.Fatalf("check %d reports %v", i, problems)
		}
		for _, p := range problems {
			if p.Code != "external-service-failing" || p.Severity != health.Warning || p.Object != "audit webhook" || strings.ContainsAny(p.Cause, "\n\x1b") {
				t.Errorf("check %d reports %#v", i, p)
			}
		}
	}
}

func TestServicesFollowTheLastValidContentOfTheirFile(t *testing.T) {
	t.Parallel()
	file, loads := filepath.Join(t.TempDir(), "config"), 0
	source := Source{ReloadedFile: file, Load: func() ([]Service, error) {
		loads++
		text, err := os.ReadFile(file)
		if string(text) == "invalid" {
			return nil, errors.New("invalid")
		}
		return []Service{{name: string(text)}}, err
	}}
	for _, step := range []struct {
		content, want string
		loads         int
	}{{"a", "a", 1}, {"a", "a", 1}, {"invalid", "a", 2}, {"invalid", "a", 2}, {"b", "b", 3}} {
		if err := os.WriteFile(file, []byte(step.content), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := source.current(t.Context()); len(got) != 1 || got[0].name != step.want || loads != step.loads {
			t.Errorf("with %q, got %v after %d loads; want %s after %d", step.content, got, loads, step.want, step.loads)
		}
	}
}
