package supervisor

import (
	"context"
	"errors"
	"time"

	"github.com/containerd/log"
	"k8s.io/apimachinery/pkg/util/wait"
)

const (
	// firstPause and lastPause are the bounds of the back-off between two runs of a failed
	// component.
	firstPause = time.Second
	lastPause  = time.Minute
	// restartDelay is the default of Component.RestartDelay.
	restartDelay = time.Minute
	// minRestartDelay is the delay before a restart of the process for a component that was ready
	// before it failed.
	minRestartDelay = 3 * time.Second
	// revisionInterval is how often the configuration of a failed component is checked for changes.
	revisionInterval = time.Second
)

// restartError is the error of a component that cannot run again in this process.
type restartError struct{ error }

// Unwrap returns the cause.
func (e restartError) Unwrap() error { return e.error }

// RestartRequired wraps the error of a component that cannot run again in this process. The
// supervisor restarts the process to retry it.
func RestartRequired(err error) error { return restartError{err} }

// Fail makes a running component fail with err, and reports whether the process continues. It
// handles requests to exit the process that come from goroutines of the component. If it returns
// true, the calling goroutine must block forever.
func (s *Supervisor) Fail(name string, err error) bool {
	p := s.byName[name]
	if p == nil || p.Essential || s.opts.Restart == nil {
		return false
	}
	select {
	case p.fail <- RestartRequired(err):
	default: // it has failed already
	}
	return true
}

// retries reports whether a component runs again after err.
func (s *Supervisor) retries(p *part, err error) bool {
	return !p.Essential && p.ctx.Err() == nil && (s.opts.Restart != nil || !NeedsRestart(err))
}

// NeedsRestart reports whether an error was made with RestartRequired.
func NeedsRestart(err error) bool { return errors.As(err, new(restartError)) }

// pause returns the time until a failed component is retried, given the next pause of its back-off
// and how long the last run took.
func (s *Supervisor) pause(p *part, err error, backoff, lasted time.Duration) time.Duration {
	switch {
	case !NeedsRestart(err):
		return backoff
	case s.passedProbe(p):
		// Its configuration is valid. Restart at most once a minute.
		return max(minRestartDelay, lastPause-lasted)
	case p.RestartDelay > 0:
		return p.RestartDelay
	}
	return restartDelay
}

// waitToRetry returns true when a failed component has to run again, and false when it has to stop.
// It requests a restart of the process if the component needs one.
func (s *Supervisor) waitToRetry(p *part, err error, down time.Duration, revision string) bool {
	s.set(p, func(st *Status) { st.NextTry = time.Now().Add(down) })
	log.G(p.ctx).WithError(errors.Unwrap(err)).WithField("retry", down).Error("component failed, retrying later")
	revised := func(context.Context) (bool, error) { return p.revision() != revision, nil }
	if wait.PollUntilContextTimeout(p.ctx, revisionInterval, down, false, revised) == nil {
		log.G(p.ctx).Info("configuration of the failed component changed, retrying")
	}
	if p.ctx.Err() != nil {
		return false
	}
	if !NeedsRestart(err) {
		return true
	}
	log.G(p.ctx).Warn("restarting kelp to retry the component")
	s.opts.Restart()
	<-p.ctx.Done()
	return false
}

// revision returns Component.Revision, or "" without one.
func (p *part) revision() string {
	if p.Revision == nil {
		return ""
	}
	return p.Revision()
}

// runOnce calls Run and returns when it returns, or when Fail was called.
func (s *Supervisor) runOnce(ctx context.Context, p *part) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	returned := make(chan error, 1)
	go func() { returned <- guard(ctx, p.Run) }()
	select {
	case err := <-returned:
		return err
	case err := <-p.fail:
		cancel()
		select {
		case <-returned:
		case <-time.After(stopDeadline): // Run itself may have called Fail
		}
		return err
	}
}
