package supervisor

import (
	"context"
	"slices"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/watchhealth"
)

// resolve returns the components with their waits, switches and leadership applied to Run, Ready,
// Message and After. A component waits again in each term of the leader, and each time it is enabled.
// The channel stopping is closed when the process stops.
func resolve(components []Component, stopping <-chan struct{}) []Component {
	resolved := slices.Clone(components)
	elects := slices.IndexFunc(components, func(c Component) bool { return c.Elects != nil })
	for i, c := range resolved {
		if c.Skip != "" || c.Run == nil {
			continue
		}
		c = c.withAbandonedStart(stopping).withWaits().withSwitch()
		if c.LeaderOnly && elects >= 0 {
			c.Run, c.Ready = components[elects].Elects.OnlyOnLeader(c.Run, c.Ready)
			c.After = append([]string{components[elects].Name}, c.After...)
		}
		resolved[i] = c
	}
	return resolved
}

func (c Component) withWaits() Component {
	run := c.Run
	c.Run = func(ctx context.Context) error {
		for _, w := range c.Waits {
			if w.Until(ctx) != nil {
				return nil // stopped while waiting
			}
		}
		defer watchhealth.Forget(ctx) // it is disabled, or no longer the leader
		if !c.Once {
			defer health.Forget(ctx)
		}
		return run(ctx)
	}
	return c
}

func (c Component) withSwitch() Component {
	if c.Enabled == nil {
		return c
	}
	c.Run = c.Enabled.Run(c.Run, c.OnDisable)
	if c.Ready != nil {
		c.Ready = c.Enabled.Ready(c.Ready)
	}
	disabled := c.Enabled.Message(DisabledNote)
	message := c.Message
	c.Message = func() string {
		if text := disabled(); text != "" || message == nil {
			return text
		}
		return message()
	}
	return c
}
