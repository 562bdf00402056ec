package supervisor

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/containerd/log"
)

// StartGrace is the usual value of Component.AbandonStartAfter. It leaves the other components most
// of the time that the process has to stop.
const StartGrace = 2 * time.Second

// withAbandonedStart applies AbandonStartAfter to Run. The channel stopping is closed when the process
// stops. A component that is only disabled, or no longer the leader, is never abandoned: its next Run
// must not overlap with this one.
func (c Component) withAbandonedStart(stopping <-chan struct{}) Component {
	if c.AbandonStartAfter == 0 {
		return c
	}
	// The state of the component cannot tell this: it is ready while another server is the leader.
	var started atomic.Bool
	run := c.Run
	ready := c.Ready
	if ready != nil {
		c.Ready = func(ctx context.Context) error {
			err := ready(ctx)
			if err == nil {
				started.Store(true)
			}
			return err
		}
	}
	c.Run = func(ctx context.Context) error {
		started.Store(false)
		returned := make(chan error, 1)
		go func() { returned <- guard(ctx, run) }()
		// The limit counts from this component's turn to stop.
		for _, event := range []<-chan struct{}{stopping, ctx.Done()} {
			select {
			case err := <-returned:
				return err
			case <-event:
			}
		}
		wasReady := started.Load()
		select {
		case err := <-returned:
			return err
		case <-time.After(c.AbandonStartAfter):
		}
		switch {
		case !wasReady:
			log.G(ctx).WithField("duration", c.AbandonStartAfter).Info("component is still starting, stopping without it")
		case c.AbandonIf != nil && c.AbandonIf():
			log.G(ctx).WithField("duration", c.AbandonStartAfter).Info("component cannot clean up, stopping without it")
		default:
			return <-returned
		}
		return nil
	}
	return c
}
