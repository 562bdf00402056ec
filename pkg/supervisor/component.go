package supervisor

import (
	"context"
	"time"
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

	// Retry keeps the other components running when this one fails. Run is called again with
	// back-off. It must work more than once, or return an error made with RestartRequired.
	Retry bool
	// Revision identifies the configuration that Run reads. When it changes, a failed component is
	// retried at once. It may be nil.
	Revision func() string
	// RestartDelay is how long the process continues without a failed component that only a restart
	// of the process can start again. The default is a minute.
	RestartDelay time.Duration
}

// Skipped returns a component that does not run, with the reason.
func Skipped(name, reason string) Component { return Component{Name: name, Skip: reason} }
