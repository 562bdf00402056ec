package changes

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

// clock dates a write that only removes fields, for which managedFields keep their old times.
//
// All objects are in one datastore, so their resource versions order their last writes. If an object has a
// higher version than another object, but only older times, it has had a write that it does not record.
type clock struct {
	// marks are sorted by version. Each has the newest time of all objects up to its version.
	marks []mark
	now   time.Time
}

type mark struct {
	version int64
	time    time.Time
}

const (
	// mostUnrecorded is the number of unrecorded writes that always seems plausible.
	mostUnrecorded = 3
	// commitDelay is how long a busy server can take from the time of a write to its version.
	commitDelay = 10 * time.Second
)

func newClock(g *graph) clock {
	c := clock{now: g.Now}
	for _, n := range g.nodes {
		if n != nil {
			c.add(n)
		}
	}
	for i := range g.Cluster.Pods {
		c.add(&g.Cluster.Pods[i])
	}
	for i := range g.Cluster.ReplicaSets {
		c.add(&g.Cluster.ReplicaSets[i])
	}
	for i := range g.Cluster.Events {
		c.add(&g.Cluster.Events[i])
	}
	for i := range g.Cluster.Nodes {
		c.add(&g.Cluster.Nodes[i])
	}
	for i := range g.Cluster.Snapshots {
		c.add(&g.Cluster.Snapshots[i])
	}
	slices.SortFunc(c.marks, func(a, b mark) int { return cmp.Compare(a.version, b.version) })
	for i := 1; i < len(c.marks); i++ {
		if c.marks[i].time.Before(c.marks[i-1].time) {
			c.marks[i].time = c.marks[i-1].time
		}
	}
	if c.isImplausible(g) {
		return clock{}
	}
	return c
}

func (c *clock) add(o metav1.Object) {
	version, err := strconv.ParseInt(o.GetResourceVersion(), 10, 64)
	if err == nil {
		c.marks = append(c.marks, mark{version: version, time: objects.LastWrite(o, true)})
	}
}

// isImplausible reports whether the versions do not follow the times: after many objects were written again,
// as by a migration of the storage, or after the clock of a server was set back.
func (c clock) isImplausible(g *graph) bool {
	found := 0
	for _, n := range g.nodes {
		if n == nil {
			continue
		}
		if _, _, isUnrecorded := c.unrecordedWrite(n); isUnrecorded {
			found++
		}
	}
	return found > max(mostUnrecorded, len(g.nodes)/10)
}

// unrecordedWrite returns the times between which an object has had a write that it does not record.
func (c clock) unrecordedWrite(n *node) (from, to time.Time, found bool) {
	version, err := strconv.ParseInt(n.GetResourceVersion(), 10, 64)
	if err != nil || !onlyUsersRemoveFields(n) {
		return from, to, false
	}
	at, isKnown := slices.BinarySearchFunc(c.marks, version, func(m mark, version int64) int { return cmp.Compare(m.version, version) })
	if !isKnown || !c.marks[at].time.After(objects.LastWrite(n, true).Add(commitDelay)) || c.marks[at].time.After(c.now.Add(time.Minute)) {
		return from, to, false
	}
	from = c.marks[at].time
	for _, m := range c.marks[at:] {
		if m.time.After(from) {
			return from, m.time, true
		}
	}
	return from, c.now, true
}

// onlyUsersRemoveFields reports whether a write without a record must be a change by a user. Controllers remove
// fields from a status, and kelp writes Secrets again for a new key, so all other kinds are left out.
func onlyUsersRemoveFields(n *node) bool {
	isAsCreated := n.GetGeneration() == 1 && !n.actsOnMetadata()
	// An apply that changes no value adds its manager without a time.
	wasAdopted := slices.ContainsFunc(n.GetManagedFields(), func(entry metav1.ManagedFieldsEntry) bool { return entry.Time == nil })
	if isAsCreated || wasAdopted || len(n.GetManagedFields()) == 0 || n.GetDeletionTimestamp() != nil {
		return false
	}
	switch o := n.Object.(type) {
	case *networkingv1.Ingress: // its status has lost nothing while it has an address
		return len(o.Status.LoadBalancer.Ingress) > 0
	case *corev1.Service:
		return o.Spec.Type != corev1.ServiceTypeLoadBalancer
	}
	return slices.Contains([]string{objects.ConfigMap, "NetworkPolicy", "LimitRange", "Role", "RoleBinding", "ClusterRoleBinding"}, n.Name.Kind)
}
