package volumes

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/pki"
)

const (
	// parallel is how many nodes back up at the same time, and how many volumes are restored.
	parallel = 4
	// orderLife is how long a restore or move waits for a leader after its command was interrupted.
	orderLife = time.Hour
)

var (
	errCanceled = failf("canceled")
	errExpired  = failf("expired: no leader accepted it within an hour")
	errRestored = failf("canceled by a restore or reset of the cluster")
)

// Lead performs the operations of the cluster until ctx is done. Only the leader may call it.
func Lead(ctx context.Context, cfg config.Config, documents *state.Store) error {
	cluster, err := Connect(documents, pki.KubeconfigOf(cfg.Paths(), pki.Kelp))
	if err != nil {
		return err
	}
	epoch, err := fencing.Current(cfg.Paths())
	if err != nil {
		return err
	}
	own, err := DirectoryOf(cfg)
	if err != nil {
		return err
	}
	return newController(cluster, own, epoch).run(ctx)
}

// controller performs operations on the leader.
type controller struct {
	*Cluster
	own   Location // the snapshot directory of this server
	epoch fencing.Epoch

	locks   locks
	staging chan struct{} // limits the restores

	mu      sync.Mutex
	cancels map[string]context.CancelCauseFunc // of the operations that run, by ID
}

func newController(c *Cluster, own Location, epoch fencing.Epoch) *controller {
	return &controller{Cluster: c, own: own, epoch: epoch, staging: make(chan struct{}, parallel), cancels: map[string]context.CancelCauseFunc{}}
}

func (c *controller) run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	seen := func(_ string, op *operation) {
		if op == nil || !op.active() {
			return
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.cancels[op.ID] == nil {
			wanted, cancel := context.WithCancelCause(ctx)
			c.cancels[op.ID] = cancel
			running.Go(func() { c.complete(ctx, wanted, op.Name, op.ID) })
		}
		switch {
		case op.Accepted && op.Epoch != c.epoch.ID, !op.Accepted && op.Submitted.Before(c.epoch.At) && c.epoch.At.Before(time.Now()):
			c.cancels[op.ID](errRestored) // the snapshot was saved while it ran
		case op.Cancel:
			c.cancels[op.ID](errCanceled)
		case op.Transfer != nil && !op.Accepted && time.Since(op.Submitted) > orderLife:
			c.cancels[op.ID](errExpired)
		}
	}
	return state.Mirror(ctx, c.Documents, operationsDir, func(all map[string]operation) {
		for name, op := range all {
			seen(name, &op)
		}
	}, seen)
}

// complete performs an operation and records its result. The context wanted also ends if the operation
// is canceled. If ctx ends, the next leader continues.
func (c *controller) complete(ctx, wanted context.Context, name, id string) {
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.cancels[id](nil)
		delete(c.cancels, id)
	}()
	c.mu.Lock() // run cancels an outdated operation before it starts
	op := operation{Name: name, ID: id}
	c.mu.Unlock()
	if c.record(ctx, &op, func(o *operation) {
		if !o.Accepted {
			o.Accepted, o.Epoch = true, c.epoch.ID
		}
	}) != nil || !op.active() {
		return
	}
	var err error
	switch op.Kind {
	case kindBackup:
		err = c.backUp(ctx, wanted, &op)
	case kindRestore, kindMove, kindUndelete:
		err = c.transfer(ctx, wanted, &op)
	case kindPrune:
		err = c.retry(wanted, func() error { return c.prune(wanted) })
	case kindVerify:
		err = c.retry(wanted, func() error { return c.verify(wanted, &op) })
	default:
		err = fmt.Errorf("the version of kelp on the leader has no operation %q", op.Kind)
	}
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		log.G(ctx).WithError(err).WithField("name", op.Name).Warn("volume operation failed")
	}
	if c.record(ctx, &op, func(o *operation) {
		if o.Finished, o.Progress = time.Now(), ""; err != nil {
			o.Error = err.Error()
		}
	}) == nil {
		c.deleteFinished(ctx)
	}
}

// record is update, repeated until the datastore accepts it.
func (c *controller) record(ctx context.Context, op *operation, change func(*operation)) error {
	for ; ctx.Err() == nil; poll.Pause(ctx, c.Jobs.Pause) {
		if err := c.Operations.Update(ctx, op, change); err == nil || errors.Is(err, errReplaced) {
			return err
		}
	}
	return context.Cause(ctx)
}

// show stores the progress of an operation. It is safe for concurrent use.
func (c *controller) show(ctx context.Context, op *operation, format string, args ...any) {
	own := operation{Name: op.Name, ID: op.ID}
	_ = c.Operations.Update(ctx, &own, func(o *operation) { o.Progress = fmt.Sprintf(format, args...) }) // the next step reports a broken datastore
}

// retry calls try until it succeeds or returns a failure, at most maxAttempts times.
func (c *controller) retry(ctx context.Context, try func() error) error {
	for attempt := 1; ctx.Err() == nil; attempt++ {
		if err := try(); ctx.Err() == nil && (err == nil || isFailure(err) || attempt == maxAttempts) {
			return err
		}
		poll.Pause(ctx, c.Jobs.Pause)
	}
	return context.Cause(ctx)
}

// deleteFinished deletes old results. It ignores errors, because it runs after each operation.
func (c *controller) deleteFinished(ctx context.Context) {
	all, _ := c.Operations.List(ctx)
	for name, op := range all {
		if !op.active() && time.Since(op.Finished) > keepFinished {
			// The next restore or move of a claim reuses the document.
			_ = state.DeleteIf(ctx, c.Documents, operationDocument(name), func(now operation) bool { return now.ID == op.ID })
		}
	}
}
