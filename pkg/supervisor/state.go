package supervisor

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/health"
)

// State is the state of a component.
type State string

// The states of a component. The package comment shows the transitions.
const (
	Waiting  State = "waiting"  // for its dependencies
	Starting State = "starting" // running, but not ready yet
	Ready    State = "ready"
	Degraded State = "degraded" // was ready, but its readiness probe fails
	Stopping State = "stopping"
	Stopped  State = "stopped"
	Failing  State = "failing" // has failed and will be retried
	Failed   State = "failed"
	Skipping State = "skipped" // not run in this mode
)

// Status is the status of a component.
type Status struct {
	Name            string    `json:"name"`
	State           State     `json:"state"`
	Since           time.Time `json:"since"`                // time of the last change of State
	WaitingFor      []string  `json:"waitingFor,omitempty"` // dependencies that are not ready
	Stuck           bool      `json:"stuck,omitempty"`      // it has failed, or waits for a component that has failed
	NextTry         time.Time `json:"nextTry,omitzero"`     // latest time of the next attempt of a failed component
	Reason          string    `json:"reason,omitempty"`     // why it was skipped or not started
	Note            string    `json:"note,omitempty"`       // Component.Message
	Started         time.Time `json:"started,omitzero"`     // when Run was called
	ReadyAfter      float64   `json:"readyAfter,omitempty"` // seconds from Started to ready; 0 if it is not ready yet
	ReadinessLosses int       `json:"lapses,omitempty"`     // how often it stopped being ready
	LastError       string    `json:"lastError,omitempty"`  // of the last failed probe, or of Run
	Failure         string    `json:"failure,omitempty"`    // error of the last Run, until the component is ready again
	Once            bool      `json:"once,omitempty"`       // see Component.Once
}

// OK reports whether the component is ready or skipped.
func (s Status) OK() bool { return s.State == Ready || s.State == Skipping }

// HasFailed reports whether Run has failed, and the component has not been ready since.
func (s Status) HasFailed() bool { return s.State == Failing || s.Failure != "" }

// InferProblem returns the problem of a component that is not ready, from its status alone.
func (s Status) InferProblem() health.Problem {
	code := health.ComponentNotReady
	if s.HasFailed() {
		code = health.ComponentFailed
	}
	return health.From(errors.New(cmp.Or(s.Failure, s.LastError)), code).Complete(s.Name, s.Since)
}

// equal reports whether a change does not need a call of Options.Changed.
func (s Status) equal(o Status) bool {
	return s.State == o.State && s.Reason == o.Reason && s.LastError == o.LastError
}

// Snapshot is the status of all components, in the order in which they were passed to New.
type Snapshot struct {
	Started    time.Time `json:"started"`              // time when the supervisor was created
	ReadyAfter float64   `json:"readyAfter,omitempty"` // seconds until all components were ready for the first time
	Components []Status  `json:"components"`
	// Problems are those of all components. The list is never nil.
	Problems []health.Problem `json:"problems"`
}

// Ready reports whether all components are ready or skipped.
func (s Snapshot) Ready() bool {
	return len(s.Components) > 0 && !slices.ContainsFunc(s.Components, func(c Status) bool { return !c.OK() })
}

// Pending returns the names of the components that are not ready, without those that wait for
// others.
func (s Snapshot) Pending() string {
	var names []string
	for _, c := range s.Components {
		if !c.OK() && (c.State != Waiting || len(c.WaitingFor) == 0) {
			names = append(names, c.Name)
		}
	}
	return strings.Join(names, ", ")
}

// Line returns a summary, such as "waiting for datastore (12 s)".
func (s Snapshot) Line(now time.Time) string {
	stopping := slices.ContainsFunc(s.Components, func(c Status) bool { return c.State == Stopping || c.State == Stopped || c.State == Failed })
	switch {
	case s.Ready():
		return fmt.Sprintf("ready: %d components, after %.1f s", len(s.Components), s.ReadyAfter)
	case stopping:
		return "stopping: " + s.Pending()
	}
	oldest := now
	for _, c := range s.Components {
		if (c.State == Starting || c.State == Degraded) && c.Since.Before(oldest) {
			oldest = c.Since
		}
	}
	return fmt.Sprintf("waiting for %s (%d s)", s.Pending(), int(now.Sub(oldest).Seconds()))
}

// DisabledNote is the note of a component that is switched off.
const DisabledNote = "disabled"
