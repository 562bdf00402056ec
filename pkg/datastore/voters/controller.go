package voters

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/containerd/log"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// interval is how often the members are checked.
	interval = 3 * time.Second
	// stepTimeout is the limit for one change of the membership.
	stepTimeout = 10 * time.Second
	// deletedNodeGrace is how long the member of a deleted node must be unreachable before it is
	// removed. A machine that restarts is back sooner, and registers again.
	deletedNodeGrace = time.Minute
)

// Options are the dependencies of a Controller.
type Options struct {
	// Connect returns a client of the cluster, or of the member at urls.
	Connect func(urls ...string) (*clientv3.Client, error)
	// Nodes are the nodes of the cluster.
	Nodes Nodes
	// Grace is how long a voter may be unreachable before it is replaced.
	Grace time.Duration
}

// Nodes manages the Node objects of the cluster's servers. A finalizer delays their deletion until
// it is known whether the machine is gone.
type Nodes interface {
	// Deleted returns the names of deleted nodes that still have the finalizer.
	Deleted(context.Context) (map[string]bool, error)
	// StillDeleted reports whether a node that Deleted has returned is deleted now. Deleted can be
	// outdated.
	StillDeleted(ctx context.Context, name string) (bool, error)
	// Hold adds the finalizer to a node.
	Hold(ctx context.Context, name string) error
	// Release removes the finalizer from a deleted node. A running machine registers again.
	Release(ctx context.Context, name string) error
	// Delete deletes the node of a removed server.
	Delete(ctx context.Context, name string) error
	// Evicted reports whether the registry lists a machine as evicted.
	Evicted(ctx context.Context, name string) (bool, error)
	// Evict marks a removed server as evicted, which frees its name and invalidates its
	// certificates.
	Evict(ctx context.Context, name string) error
	// Demote makes the record and the node of a removed server those of an agent.
	Demote(ctx context.Context, name string) error
}

// Controller keeps the number of voters odd. Run it on one server only.
type Controller struct {
	opts          Options
	lastReachable map[uint64]time.Time // or when the member was first seen
	logged        map[uint64]string    // the last problem of each member
}

// New returns a Controller.
func New(opts Options) *Controller { return &Controller{opts: opts} }

// Run checks and changes the membership until ctx ends.
func (v *Controller) Run(ctx context.Context) error {
	client, err := v.opts.Connect()
	if err != nil {
		return err
	}
	defer client.Close()
	v.lastReachable, v.logged = map[uint64]time.Time{}, map[uint64]string{}
	loop := poll.Loop{Every: interval, Warning: "failed to check etcd members"}
	return loop.Run(ctx, func(ctx context.Context) error { return v.reconcile(ctx, client) })
}

func (v *Controller) reconcile(ctx context.Context, client *clientv3.Client) error {
	members, err := Observe(ctx, client)
	if err != nil {
		return err
	}
	asked, err := requestedRemovals(ctx, client)
	if err != nil {
		return err
	}
	deleted, err := v.opts.Nodes.Deleted(ctx)
	if err != nil {
		return err
	}
	now := time.Now()
	for i := range members {
		m := &members[i]
		evicted, err := v.opts.Nodes.Evicted(ctx, m.Name)
		if err != nil {
			return err
		}
		if last, known := v.lastReachable[m.ID]; m.Reachable || !known {
			v.lastReachable[m.ID] = now
		} else {
			m.UnreachableFor = now.Sub(last)
		}
		m.RemovalReason = removalReason(*m, asked, deleted, evicted)
	}
	for _, m := range members {
		v.logProblem(ctx, m, memberProblem(members, m))
	}
	if err := errors.Join(v.releaseNodes(ctx, members, deleted), v.deleteRemovedNodes(ctx, client, members, asked)); err != nil {
		return err
	}
	for _, a := range Decide(members, v.opts.Grace) {
		if confirmed, err := v.confirm(ctx, a); err != nil || !confirmed {
			return err
		}
		if err := v.apply(ctx, client, a, members); err != nil {
			return fmt.Errorf("%s: %w", a, err)
		}
		entry := log.G(ctx).WithField("name", a.Member.Name).WithField("reason", a.Reason)
		if a.Verb == Promote {
			entry.Info("promoted etcd member")
		} else {
			entry.Info("removed etcd member")
		}
		if a.Verb == Remove && a.Member.RemovalReason == nodeDeleted {
			return errors.Join(v.opts.Nodes.Evict(ctx, a.Member.Name), v.opts.Nodes.Release(ctx, a.Member.Name))
		}
	}
	return nil
}

// confirm reports whether the reason of an action still exists.
func (v *Controller) confirm(ctx context.Context, a Action) (bool, error) {
	if a.Verb != Remove || a.Member.RemovalReason != nodeDeleted {
		return true, nil
	}
	return v.opts.Nodes.StillDeleted(ctx, a.Member.Name)
}

// nodeDeleted is the reason for a member whose Node was deleted.
const nodeDeleted = "node was deleted and the machine is unreachable"

// removalReason returns why a member must be removed, empty if it stays. A deleted node is no
// reason while the machine is running, and neither is a missing one: servers without a kubelet have
// no node.
func removalReason(m Member, asked map[uint64]string, deleted map[string]bool, evicted bool) string {
	switch _, requested := asked[m.ID]; {
	case requested:
		return "removal requested"
	case evicted:
		return "machine was evicted"
	case deleted[m.Name] && m.UnreachableFor > deletedNodeGrace:
		return nodeDeleted
	}
	return ""
}

// releaseNodes removes the finalizer from deleted nodes, unless their member is unreachable: it may
// have to be removed first. The last server cannot be removed.
func (v *Controller) releaseNodes(ctx context.Context, members []Member, deleted map[string]bool) error {
	unreachable := map[string]bool{}
	for _, m := range members {
		unreachable[m.Name] = !m.Reachable
		if len(members) > 1 && m.Name != "" && !deleted[m.Name] {
			if err := v.opts.Nodes.Hold(ctx, m.Name); err != nil {
				return err
			}
		}
	}
	for name := range deleted {
		if unreachable[name] && len(members) > 1 {
			continue
		}
		if err := v.opts.Nodes.Release(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

// deleteRemovedNodes deletes the nodes of servers that were removed. By now their kubelets have
// stopped and do not register them again.
func (v *Controller) deleteRemovedNodes(ctx context.Context, client clientv3.KV, members []Member, asked map[uint64]string) error {
	for id, name := range asked {
		if slices.ContainsFunc(members, func(m Member) bool { return m.ID == id }) {
			continue
		}
		if !slices.ContainsFunc(members, func(m Member) bool { return m.Name == name }) { // it did not rejoin
			if err := v.retire(ctx, client, id, name); err != nil {
				return err
			}
		}
		if err := forgetRemoval(ctx, client, id); err != nil {
			return err
		}
	}
	return nil
}

// retire evicts a removed server and deletes its node, or makes it an agent if it has asked for that.
func (v *Controller) retire(ctx context.Context, client clientv3.KV, id uint64, name string) error {
	switch keep, err := keepsNode(ctx, client, id); {
	case err != nil:
		return err
	case keep:
		return v.opts.Nodes.Demote(ctx, name)
	}
	return errors.Join(v.opts.Nodes.Evict(ctx, name), v.opts.Nodes.Delete(ctx, name))
}

// logProblem logs a change in a member's problem.
func (v *Controller) logProblem(ctx context.Context, m Member, problem string) {
	if problem == v.logged[m.ID] {
		return
	}
	v.logged[m.ID] = problem
	if problem != "" {
		log.G(ctx).WithField("name", m.Name).WithField("reason", problem).Warn("etcd member is unhealthy")
		return
	}
	log.G(ctx).WithField("name", m.Name).Info("etcd member is healthy")
}

func (v *Controller) apply(ctx context.Context, client *clientv3.Client, a Action, members []Member) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	if a.Verb == Promote {
		_, err := client.MemberPromote(ctx, a.Member.ID)
		return err
	}
	if a.Member.Leader {
		// Otherwise requests would wait for an election.
		if err := v.moveLeader(ctx, a.Member, members); err != nil {
			return err
		}
	}
	_, err := client.MemberRemove(ctx, a.Member.ID)
	return err
}

// moveLeader transfers the leadership to another voter.
func (v *Controller) moveLeader(ctx context.Context, leader Member, members []Member) error {
	client, err := v.opts.Connect(leader.URLs...)
	if err != nil {
		return err
	}
	defer client.Close()
	for _, m := range members {
		if m.ID != leader.ID && !m.Learner && m.Reachable && m.RemovalReason == "" {
			if _, err := client.MoveLeader(ctx, m.ID); err != nil {
				return fmt.Errorf("transfer etcd leadership to %s: %w", m.Name, err)
			}
			return nil
		}
	}
	return nil
}
