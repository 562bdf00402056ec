package election

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/containerd/log"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/kelp-project/kelp/pkg/internal/latest"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// leaseName is the name of the lease, in the namespace kube-system.
	leaseName = "kelp"
	// leaseDuration is how long a cluster has no leader, at most, after the leader was lost.
	leaseDuration = 15 * time.Second
	// renewDeadline is when a leader that cannot renew the lease stops. Its components have the
	// rest of leaseDuration to stop, too.
	renewDeadline = 10 * time.Second
	retryPeriod   = 3 * time.Second
	// maxFailures is the number of failures of a component in a row after which the leader resigns.
	maxFailures = 3
)

// Options configure a Candidate.
type Options struct {
	// Identity is the node's name. A leader that restarts gets its lease back at once.
	Identity string
	Connect  func() (kubernetes.Interface, error)
	// SingleServer reports whether the cluster has no other server. If it is nil, there may be
	// others.
	SingleServer func(context.Context) (bool, error)
}

// Candidate is a server that takes part in the election. It is safe for concurrent use.
type Candidate struct {
	opts  Options
	start chan struct{} // closed by StartElection
	once  sync.Once

	term    latest.Value[context.Context] // ends when this server is no longer the leader; nil before the first
	leader  latest.Value[string]          // the identity of the leader, if it is known
	elected latest.Value[struct{}]        // set when a leader has the lease

	mu      sync.Mutex
	endTerm context.CancelFunc // nil without a term
	resign  context.CancelFunc // releases the lease, nil without one
}

// New returns a candidate. Run starts it.
func New(opts Options) *Candidate {
	return &Candidate{opts: opts, start: make(chan struct{})}
}

// Run takes part in the election until ctx ends.
func (c *Candidate) Run(ctx context.Context) error {
	client, err := c.opts.Connect()
	if err != nil {
		return err
	}
	defer c.stopLeading()
	if err := c.leadWithoutLease(ctx, client); err != nil {
		return nil // ctx is done
	}
	for ctx.Err() == nil {
		elector, err := leaderelection.NewLeaderElector(leaderelection.LeaderElectionConfig{
			Lock: &resourcelock.LeaseLock{
				LeaseMeta: metav1.ObjectMeta{Name: leaseName, Namespace: metav1.NamespaceSystem},
				Client:    client.CoordinationV1(), LockConfig: resourcelock.ResourceLockConfig{Identity: c.opts.Identity},
			},
			LeaseDuration: leaseDuration, RenewDeadline: renewDeadline, RetryPeriod: retryPeriod, ReleaseOnCancel: true, Name: leaseName,
			Callbacks: leaderelection.LeaderCallbacks{
				OnStartedLeading: c.startLeading,
				OnStoppedLeading: c.stopLeading,
				OnNewLeader:      func(identity string) { c.setLeader(ctx, identity) },
			},
		})
		if err != nil {
			return fmt.Errorf("start leader election: %w", err)
		}
		election, resign := context.WithCancel(ctx)
		c.setResign(resign)
		elector.Run(election)
		resigned := election.Err() != nil && ctx.Err() == nil
		c.setResign(nil)
		resign()
		switch {
		case resigned:
			log.G(ctx).WithField("retry", leaseDuration).Warn("leader-only components keep failing, letting another server lead")
			poll.Pause(ctx, leaseDuration)
		case ctx.Err() == nil:
			log.G(ctx).Warn("lost leader lease, stopping leader-only components")
		}
	}
	return nil
}

func (c *Candidate) setResign(resign context.CancelFunc) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.resign = resign
}

// countFailure returns the number of failures of a component in a row, with a new one. After
// maxFailures the leader resigns, because the component may work on another server.
func (c *Candidate) countFailure(before int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if (before+1)%maxFailures == 0 && c.resign != nil {
		c.resign()
	}
	return before + 1
}

// leadWithoutLease makes this server the leader if there was never another one, until StartElection
// is called. That saves a write every three seconds. It returns an error when ctx ends.
func (c *Candidate) leadWithoutLease(ctx context.Context, client kubernetes.Interface) error {
	single := false
	err := poll.Forever(ctx, func(ctx context.Context) (err error) {
		single, err = c.isSingleServer(ctx, client)
		return err
	})
	if err != nil || !single {
		return err
	}
	c.startLeading(ctx)
	c.leader.Set(c.opts.Identity)
	select {
	case <-c.start:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// isSingleServer reports whether there is neither a lease nor another server. The lease is created
// before a second server joins, and is never deleted.
func (c *Candidate) isSingleServer(ctx context.Context, client kubernetes.Interface) (bool, error) {
	// The API server creates the namespace shortly after its start.
	if _, err := client.CoreV1().Namespaces().Get(ctx, metav1.NamespaceSystem, metav1.GetOptions{}); err != nil {
		return false, err
	}
	if c.opts.SingleServer == nil {
		return false, nil
	}
	_, err := client.CoordinationV1().Leases(metav1.NamespaceSystem).Get(ctx, leaseName, metav1.GetOptions{})
	if !apierrors.IsNotFound(err) {
		return false, err
	}
	return c.opts.SingleServer(ctx)
}

// StartElection makes a leader without a lease acquire it, and returns when a server has it. It
// must be called before another server joins.
func (c *Candidate) StartElection(ctx context.Context) error {
	c.once.Do(func() { close(c.start) })
	if _, err := c.elected.Get(ctx); err != nil {
		return fmt.Errorf("wait for leader election: %w", ctx.Err())
	}
	return nil
}

// startLeading makes this server the leader until the lease ends, which may already have happened.
// Components that run without a lease continue.
func (c *Candidate) startLeading(lease context.Context) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.endTerm == nil && lease.Err() == nil {
		term, end := context.WithCancel(lease)
		c.endTerm = end
		c.term.Set(term)
	}
}

func (c *Candidate) stopLeading() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.endTerm != nil {
		c.endTerm()
		c.endTerm = nil
	}
}

func (c *Candidate) setLeader(ctx context.Context, identity string) {
	log.G(ctx).WithField("node", identity).Info("new leader elected")
	c.leader.Set(identity)
	c.elected.Set(struct{}{})
}

// IsLeader reports whether this server is the leader.
func (c *Candidate) IsLeader() bool {
	term, _, _ := c.term.Peek()
	return term != nil && term.Err() == nil
}

// Ready returns nil when there is a leader, on any server.
func (c *Candidate) Ready(context.Context) error {
	leader, _, _ := c.leader.Peek()
	if leader == "" {
		return errors.New("no leader elected yet")
	}
	return nil
}

// waitForTerm waits until this server is the leader, and returns a context that ends when it no
// longer is.
func (c *Candidate) waitForTerm(ctx context.Context) (context.Context, error) {
	for {
		term, _, changed := c.term.Peek()
		if term != nil && term.Err() == nil {
			return term, nil
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-changed:
		}
	}
}

// OnlyOnLeader wraps the functions of a component so that it runs only while this server is the
// leader. On other servers the component is ready. The ready function may be nil.
func (c *Candidate) OnlyOnLeader(run, ready func(context.Context) error) (leaderRun, leaderReady func(context.Context) error) {
	failures := 0
	leaderRun = func(ctx context.Context) error {
		for {
			term, err := c.waitForTerm(ctx)
			if err != nil {
				return nil // ctx is done
			}
			inner, stop := context.WithCancel(ctx)
			detach := context.AfterFunc(term, stop)
			started := time.Now()
			err = run(inner)
			stopped := inner.Err() != nil
			detach()
			stop()
			switch {
			case ctx.Err() != nil:
				return nil
			case !stopped: // the component failed
				if time.Since(started) > time.Minute {
					failures = 0
				}
				failures = c.countFailure(failures)
				return err
			case err != nil:
				log.G(ctx).WithError(err).Warn("leader-only component stopped with an error")
			}
		}
	}
	if ready == nil {
		return leaderRun, nil
	}
	return leaderRun, func(ctx context.Context) error {
		if !c.IsLeader() {
			return nil
		}
		return ready(ctx)
	}
}
