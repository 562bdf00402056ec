package failover

import (
	"slices"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
)

const (
	// renewInterval is how often a kubelet renews its Lease.
	renewInterval = 10 * time.Second
	// staleAfter is the age of a stale Lease.
	staleAfter = 2 * renewInterval
	// settleTime is how long machines get to return after a start or an outage of the cluster.
	settleTime = time.Minute
)

// reports has one report for each server of the cluster.
type reports []report

func (all reports) anySilent(node string) bool {
	return slices.ContainsFunc(all, func(r report) bool { return r.Machines[node].silent() })
}

// agreeOnLoss reports whether no server reaches a machine, and most have seen it fall silent.
func (all reports) agreeOnLoss(node string) bool {
	votes := 0
	for _, r := range all {
		if r.Machines[node].reached() {
			return false
		}
		if r.Machines[node].silent() {
			votes++
		}
	}
	clusterHasSettled := slices.ContainsFunc(all, func(r report) bool { return r.Settled })
	return clusterHasSettled && 2*votes > len(all)
}

// reachable returns the nodes that are known to run. Probes are not enough for that: they take minutes
// to notice the loss of hundreds of nodes.
func (all reports) reachable(nodes []*corev1.Node) []*corev1.Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n *corev1.Node) bool {
		connected := slices.ContainsFunc(all, func(r report) bool { return r.Machines[n.Name].Connected })
		return !connected || readiness(n) == corev1.ConditionUnknown || all.anySilent(n.Name)
	})
}

// readiness returns the status of the condition Ready, or "".
func readiness(n *corev1.Node) corev1.ConditionStatus {
	if c := nodefacts.Readiness(n); c != nil {
		return c.Status
	}
	return ""
}

// heartbeat is one version of a node's Lease. It ignores renewTime, which is from the node's clock.
type heartbeat struct {
	version string
	seen    time.Time // when this leader first read it, or saw the node fall silent
	written time.Time // by the clock of the API server that stored it; zero if unknown
}

// observe returns the heartbeat of a Lease, which is h if that has not changed.
func (h heartbeat) observe(lease *coordinationv1.Lease, now time.Time) heartbeat {
	if h.version == lease.ResourceVersion {
		return h
	}
	h = heartbeat{version: lease.ResourceVersion, seen: now}
	for _, f := range lease.ManagedFields {
		if f.Time != nil && f.Time.After(h.written) {
			h.written = f.Time.Time
		}
	}
	return h
}

// backdate counts the time since a node fell silent as observed, if its Lease was written before that. So a
// new leader does not start the wait again.
func (h heartbeat) backdate(silentSince time.Time) heartbeat {
	if !h.written.IsZero() && h.written.Before(silentSince) && silentSince.Before(h.seen) {
		h.seen = silentSince
	}
	return h
}

// stale reports whether the Lease has not changed for staleAfter. The API server's timestamp saves only
// half of the wait: the clocks of servers can differ, and the API may have been down.
func (h heartbeat) stale(now time.Time) bool {
	writtenLongAgo := !h.written.IsZero() && now.Sub(h.written) >= staleAfter
	if writtenLongAgo {
		return now.Sub(h.seen) > renewInterval
	}
	return now.Sub(h.seen) >= staleAfter
}
