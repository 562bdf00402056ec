package leader

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
)

// errNewOrders ends an attempt at a step, which then begins again.
var errNewOrders = errors.New("the operation was canceled, or one of its nodes is dead")

// orders are what others have written into the document of an operation while it runs.
type orders struct {
	// cancel ends the steps that can be undone.
	cancel context.CancelCauseFunc

	mu        sync.Mutex
	canceled  bool
	dead      []string
	interrupt context.CancelCauseFunc // of the current attempt, or nil
}

// update interrupts the current attempt if the document has news. That attempt may wait for a dead node.
func (o *orders) update(op operation.Operation) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if op.Cancel == o.canceled && slices.Equal(op.Dead, o.dead) {
		return
	}
	o.canceled = op.Cancel
	o.dead = op.Dead
	if o.interrupt != nil {
		o.interrupt(errNewOrders)
	}
}

// beginAttempt copies the orders into op, and returns a context that ends with the next ones.
func (o *orders) beginAttempt(ctx context.Context, op *operation.Operation) (context.Context, context.CancelCauseFunc) {
	o.mu.Lock()
	defer o.mu.Unlock()
	op.Cancel = op.Cancel || o.canceled
	if len(o.dead) > len(op.Dead) {
		op.Dead = o.dead
	}
	ctx, o.interrupt = context.WithCancelCause(ctx)
	return ctx, o.interrupt
}
