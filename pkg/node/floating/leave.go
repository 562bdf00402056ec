package floating

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// closingTime is how long open requests get to finish before their address moves, which resets them.
	closingTime = 600 * time.Millisecond
	// leaveTimeout is how long a shutdown waits for other machines to take the addresses.
	leaveTimeout = 5 * time.Second
)

// Leave hands over the addresses of Services before a shutdown. This process takes none again.
func (a *Announcer) Leave(ctx context.Context) {
	if len(a.machine.pool) == 0 {
		return
	}
	if a.checkHandedOver(ctx) != nil {
		a.update(ctx, func() { a.machine.closing = true })
		defer a.update(ctx, func() { a.machine.closing = false })
		poll.Pause(ctx, closingTime)
	}
	a.update(ctx, func() { a.machine.leaving = true })
	if err := poll.Until(ctx, leaveTimeout, a.checkHandedOver); err != nil {
		log.G(ctx).WithError(err).Warn("failed to hand over floating addresses")
	}
}

// checkHandedOver returns an error while the machine has an address of a Service with another candidate.
func (a *Announcer) checkHandedOver(context.Context) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, t := range a.targets {
		held := slices.ContainsFunc(a.state.Addresses, func(s Status) bool { return s.Address == t.IP && s.Node == a.machine.node })
		if held && !t.forAPI() && t.hasCandidateBesides(a.machine.node) {
			return fmt.Errorf("no other machine has taken %s", t.IP)
		}
	}
	return nil
}

func (a Address) hasCandidateBesides(node string) bool {
	return slices.ContainsFunc(a.Candidates, func(c Candidate) bool { return c.Node != node })
}

// closingRules drop new TCP connections to addresses that are about to move. Clients send their first
// packet again after a second, and reach the next holder.
func closingRules(targets []target) []rule {
	var rules []rule
	for _, t := range targets {
		if t.Closing {
			rules = append(rules, rule{prerouting, fmt.Sprintf("%s daddr %s fib daddr type local tcp flags & (syn | ack) == syn drop", familyOf(t.IP), t.IP)})
		}
	}
	return rules
}
