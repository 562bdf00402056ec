package supervisor

import (
	"context"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/toggle"
)

// Component is a part of kelp that the supervisor starts, probes and stops.
type Component struct {
	// Name is a constant of package names.
	Name string
	// After has the names of components that must be ready before this one starts, and that stop
	// after it.
	After []string
	// Wants is like After, but the component starts also when one of these has failed.
	Wants []string
	// WantsLimit ends the wait for Wants. It counts from when After is ready. The default is 5 minutes.
	WantsLimit time.Duration
	// Waits are conditions of other components that must hold before each call of Run.
	Waits []Wait
	// Run runs the component until ctx is done, cleans up and returns.
	Run func(ctx context.Context) error
	// Ready is the readiness probe. Without one the component is ready when Run is called. It
	// needs no timeout of its own, because ctx has one.
	Ready func(ctx context.Context) error
	// Message returns the status message while the component is ready. It may be nil.
	Message func() string
	// Once is true for a task: the component is ready when Run has returned.
	Once bool
	// Skip is the reason why the component does not run in this mode, or "".
	Skip string

	// Enabled starts and stops the component while kelp runs. A disabled one is ready. It may be nil.
	Enabled *toggle.Switch
	// OnDisable cleans up each time the component is disabled, also at the start. It may be nil.
	OnDisable func(ctx context.Context) error
	// LeaderOnly runs the component only while this server is the leader. It is ready on the others.
	// If no component has Elects, this server is always the leader.
	LeaderOnly bool
	// Elects is set for the component that elects the leader.
	Elects Election

	// Essential ends the process when the component fails. Without it the others keep running, and
	// Run is called again with back-off: it must work more than once, or return an error made with
	// RestartRequired.
	Essential bool
	// Revision identifies the configuration that Run reads. When it changes, a failed component is
	// retried at once. It may be nil.
	Revision func() string
	// RestartDelay is how long the process continues without a failed component that only a restart
	// of the process can start again. The default is a minute.
	RestartDelay time.Duration
	// AbandonStartAfter is for a component whose start has steps that ignore their context, and that
	// the end of the process may interrupt. If the process stops before the component is ready, it
	// waits this long for Run, and then ends without it and without an error. It must be shorter than
	// the five seconds that each component has to stop.
	AbandonStartAfter time.Duration
	// AbandonIf extends AbandonStartAfter to a component that was ready. It reports whether the stop
	// hangs in a step that may be left out. It may be nil.
	AbandonIf func() bool
}

// Wait is a condition of another component, other than its readiness. It counts for the start
// order and for circular dependencies, but not for the order in which components stop.
type Wait struct {
	For   string // the name of the component
	State string // describes the condition, such as "serving"
	// Until returns nil when the condition holds, and an error when ctx is done.
	Until func(ctx context.Context) error
}

// Election decides on which server the components with LeaderOnly run.
type Election interface {
	// OnlyOnLeader returns the functions of a component that runs only on the leader. Ready may be nil.
	OnlyOnLeader(run, ready func(context.Context) error) (leaderRun, leaderReady func(context.Context) error)
}

// Skipped returns a component that does not run, with the reason.
func Skipped(name, reason string) Component { return Component{Name: name, Skip: reason} }
