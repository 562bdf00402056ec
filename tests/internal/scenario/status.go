package scenario

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// ComponentStatus is the status of a component in kelp status -o json.
type ComponentStatus struct{ Name, State, LastError string }

// Component returns the status of a component.
func (s *Server) Component(ctx context.Context, name string) (ComponentStatus, error) {
	r, err := s.Exec(ctx, "", hosts.KelpPath, "status", "-o", "json") // exits with status 3 if a component is not ready
	if err != nil {
		return ComponentStatus{}, err
	}
	var st struct{ Components []ComponentStatus }
	if err := json.Unmarshal([]byte(r.Stdout), &st); err != nil {
		return ComponentStatus{}, fmt.Errorf("%w: %s%s", err, r.Stdout, r.Stderr)
	}
	for _, c := range st.Components {
		if c.Name == name {
			return c, nil
		}
	}
	return ComponentStatus{}, errors.New("unknown component " + name)
}

// AwaitComponent waits until a component is ready.
func (s *Server) AwaitComponent(t *testing.T, name string) {
	t.Helper()
	hosts.Eventually(t, Ready, "component "+name+" is ready", func(ctx context.Context) error {
		st, err := s.Component(ctx, name)
		if err == nil && st.State != "ready" {
			err = fmt.Errorf("state is %s: %s", st.State, st.LastError)
		}
		return err
	})
}

// AwaitComponentError waits until kelp status shows a text in the message of a component.
func (s *Server) AwaitComponentError(t *testing.T, component, text string) {
	t.Helper()
	hosts.Eventually(t, 2*time.Minute, component+" reports "+text, func(ctx context.Context) error {
		r, err := s.Exec(ctx, "", hosts.KelpPath, "status", "--components")
		if err != nil {
			return err
		}
		for line := range strings.Lines(r.Stdout) {
			if strings.HasPrefix(line, component+" ") && strings.Contains(line, text) {
				return nil
			}
		}
		return errors.New(r.Stdout)
	})
}

// AwaitConfigMessage waits until kelp status shows an expected message about the configuration.
func (s *Server) AwaitConfigMessage(t *testing.T, what string, expected func(message string) bool) {
	t.Helper()
	hosts.Eventually(t, Soon, "kelp status shows "+what, func(ctx context.Context) error {
		out, err := s.Run(ctx, hosts.KelpPath, "status", "--components")
		if err != nil {
			return err
		}
		for line := range strings.Lines(out) {
			if rest, ok := strings.CutPrefix(line, "config-reload "); ok && expected(rest) {
				return nil
			}
		}
		return fmt.Errorf("it shows:\n%s", out)
	})
}

// Version waits until kelp is ready and returns its version.
func (s *Server) Version(t *testing.T) string {
	t.Helper()
	var st struct{ Version string }
	if err := json.Unmarshal([]byte(s.MustShell(t, "kelp status --wait --timeout=10m -o json")), &st); err != nil {
		t.Fatal(err)
	}
	return st.Version
}
