package leader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/containerd/log"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/nodecache"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/retention"
)

const (
	// parallel is how many nodes back up at the same time, and how many volumes are restored.
	parallel = 4
	// orderLife is how long a restore or move waits for a leader after its command was interrupted.
	orderLife = time.Hour
)

// Options are what Run needs from the rest of a server.
type Options struct {
	Documents *state.Store
	Nodes     *nodecache.Cache
	// Settings returns the current settings of snapshots.
	Settings func() config.Snapshots
	// Directory returns where this server can save snapshots now.
	Directory func() (repository.Location, error)
	Failover  Failover
	// KeepDeleted returns the setting volumes.keepDeleted.
	KeepDeleted func() time.Duration
	// Known is shared with the provisioner.
	Known *retention.Memory
}

// Run performs the operations of the cluster and checks its backups until ctx is done. Only the leader
// may call it.
func Run(ctx context.Context, cfg config.Config, o Options) error {
	cluster, err := volumes.Connect(o.Documents, pki.KubeconfigOf(cfg.Paths(), pki.Kelp))
	if err != nil {
		return err
	}
	cluster.KeepDeleted = o.KeepDeleted
	epoch, err := fencing.Current(cfg.Paths())
	if err != nil {
		return err
	}
	own, err := volumes.DirectoryOf(cfg)
	if err != nil {
		return err
	}
	watching, err := kubeclient.New(pki.KubeconfigOf(cfg.Paths(), pki.Kelp)) // the client of cluster has a timeout
	if err != nil {
		return err
	}
	c := newController(cluster, own, epoch)
	c.forMoves = o.Directory
	tasks, ctx := errgroup.WithContext(ctx)
	tasks.Go(func() error { return c.run(ctx) })
	tasks.Go(func() error { return c.followDirectories(ctx, o.Nodes) })
	if epoch.Drill == nil { // the original looks after its backups
		u := &upkeep{controller: c, paths: cfg.Paths(), settings: o.Settings}
		tasks.Go(func() error { return newPairs(c, o.Failover).run(ctx, watching) })
		tasks.Go(func() error { return u.run(ctx) })
		tasks.Go(func() error { return (&recreatedClaims{controller: c, known: o.Known}).run(ctx, watching) })
	}
	if epoch.Drill == nil && epoch.ID != "" {
		tasks.Go(func() error { return c.runReview(ctx, o.Nodes) })
	}
	return tasks.Wait()
}

// controller performs operations on the leader.
type controller struct {
	*volumes.Cluster
	own   repository.Location // the snapshot directory of this server
	epoch fencing.Epoch
	// forMoves returns the directory in which this server saves snapshots now, which can be that of the cluster.
	forMoves func() (repository.Location, error)

	locks        locks
	turns        freezeTurns
	staging      chan struct{} // limits the restores
	changed      wakeup.Signal // an operation or a check has ended
	pairsChanged wakeup.Signal // an operation has ended, or the annotation of a claim has changed
	// cleanupsChanged is sent when an operation has ended, which may have postponed jobs.
	cleanupsChanged wakeup.Signal
	// reviewChanged is sent when an operation has ended, or a node has become ready.
	reviewChanged wakeup.Signal
	// prunePostponed is set when a prune has spared backups because their claim may be coming back.
	prunePostponed atomic.Bool

	mu     sync.Mutex
	orders map[string]*orders // of the operations that run, by ID
}

func newController(c *volumes.Cluster, own repository.Location, epoch fencing.Epoch) *controller {
	return &controller{
		Cluster: c, own: own, epoch: epoch, forMoves: func() (repository.Location, error) { return own, nil },
		changed: wakeup.New(), pairsChanged: wakeup.New(), staging: make(chan struct{}, parallel), orders: map[string]*orders{},
		cleanupsChanged: wakeup.New(), reviewChanged: wakeup.New(),
	}
}

func (c *controller) run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { _ = c.runCleanups(ctx) }) // ends with ctx
	seen := func(_ string, op *operation.Operation) {
		if op == nil || !op.Active() {
			return
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.orders[op.ID] == nil {
			wanted, cancel := context.WithCancelCause(ctx)
			c.orders[op.ID] = &orders{cancel: cancel}
			running.Go(func() { c.complete(ctx, wanted, op.Name, op.ID) })
		}
		switch {
		case op.Accepted && op.Epoch != c.epoch.ID, !op.Accepted && op.Submitted.Before(c.epoch.At) && c.epoch.At.Before(time.Now()):
			c.orders[op.ID].cancel(operation.ErrRestored) // the snapshot was saved while it ran
		case op.Cancel:
			c.orders[op.ID].cancel(operation.ErrCanceled)
		case op.Transfer != nil && !op.Accepted && time.Since(op.Submitted) > orderLife:
			c.orders[op.ID].cancel(operation.ErrExpired)
		}
		c.orders[op.ID].update(*op)
	}
	return state.Mirror(ctx, c.Documents, operation.Dir, func(all map[string]operation.Operation) {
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
		c.orders[id].cancel(nil)
		delete(c.orders, id)
	}()
	c.mu.Lock() // run cancels an outdated operation before it starts
	op := operation.Operation{Name: name, ID: id}
	orders := c.orders[id]
	c.mu.Unlock()
	if c.record(ctx, &op, func(o *operation.Operation) {
		if !o.Accepted {
			o.Accepted, o.Epoch = true, c.epoch.ID
		}
	}) != nil || !op.Active() {
		return
	}
	var err error
	switch op.Kind {
	case operation.Backup:
		err = c.backUp(ctx, wanted, &op)
	case operation.Restore, operation.Move, operation.Undelete, operation.Import, operation.Rebind, operation.Convert:
		err = c.transfer(ctx, wanted, &op, orders)
	case operation.Prune:
		err = c.retry(wanted, func() error { return c.prune(wanted) })
	case operation.Estimate:
		err = c.retry(wanted, func() error { return c.estimate(wanted, &op) })
	case operation.Verify:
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
	if c.record(ctx, &op, func(o *operation.Operation) {
		o.Finished, o.Progress = time.Now(), ""
		if err != nil {
			o.Error = err.Error()
		}
	}) == nil {
		c.changed.Send()
		c.pairsChanged.Send()
		c.cleanupsChanged.Send()
		c.reviewChanged.Send()
		if op.Kind == operation.Move {
			c.pruneAfterMove(ctx, op)
		}
		c.deleteFinished(ctx)
	}
}

// record changes an operation, and repeats that until the datastore accepts it.
func (c *controller) record(ctx context.Context, op *operation.Operation, change func(*operation.Operation)) error {
	return poll.Retry(ctx, "", poll.Backoff{Min: c.Jobs.Pause}, func(ctx context.Context) error {
		err := c.Operations.Update(ctx, op, change)
		if errors.Is(err, operation.ErrReplaced) {
			return poll.Permanent(err)
		}
		return err
	})
}

// show stores the progress of an operation. It is safe for concurrent use.
func (c *controller) show(ctx context.Context, op *operation.Operation, format string, args ...any) {
	own := operation.Operation{Name: op.Name, ID: op.ID}
	_ = c.Operations.Update(ctx, &own, func(o *operation.Operation) { o.Progress = fmt.Sprintf(format, args...) }) // the next step reports a broken datastore
}

// retry calls try until it succeeds or returns a failure, at most MaxAttempts times.
func (c *controller) retry(ctx context.Context, try func() error) error {
	attempts := 0
	err := poll.Retry(ctx, "", poll.Backoff{Min: c.Jobs.Pause}, func(context.Context) error {
		attempts++
		err := try()
		if job.IsFailure(err) || attempts == operation.MaxAttempts {
			return poll.Permanent(err)
		}
		return err
	})
	return cmp.Or(context.Cause(ctx), err)
}

// deleteFinished deletes old results. It ignores errors, because it runs after each operation.
func (c *controller) deleteFinished(ctx context.Context) {
	_ = c.Operations.DeleteOldTallies(ctx)
	all, _ := c.Operations.List(ctx)
	for name, op := range all {
		if !op.Active() && time.Since(op.Finished) > operation.KeepFinished {
			// The next restore or move of a claim reuses the document.
			_ = state.DeleteIf(ctx, c.Documents, operation.Document(name), func(now operation.Operation) bool { return now.ID == op.ID })
		}
	}
}

// event records an event of a claim.
func (c *controller) event(ctx context.Context, claim string, warning bool, reason, message string) {
	namespace, name, _ := strings.Cut(claim, "/")
	object := corev1.ObjectReference{APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: namespace, Name: name}
	if found, err := c.Kube.CoreV1().PersistentVolumeClaims(namespace).Get(ctx, name, metav1.GetOptions{}); err == nil {
		object.UID = found.UID // kubectl describe needs it
	}
	kubeclient.Record(ctx, c.Kube, kubeclient.Event{Object: object, Warning: warning, Reason: reason, Message: message, Component: "volumes"})
}
