package objects

import (
	"slices"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/node/labels"
)

// LeaderLease is the name of the Lease whose holder runs the controllers when there are several
// servers.
const LeaderLease = "kelp"

// Leader returns the server that holds the leader lease, or "" if there is no lease or no holder.
func Leader(leases []coordinationv1.Lease) string {
	for _, l := range leases {
		if l.Name == LeaderLease && l.Spec.HolderIdentity != nil {
			return *l.Spec.HolderIdentity
		}
	}
	return ""
}

// DropUnusedLease removes the leader lease if the datastore has no election. A snapshot of several
// servers brings their lease into SQLite, where nothing renews it.
func (c *Cluster) DropUnusedLease(kind config.DatastoreKind) {
	if kind == config.DatastoreSQLite {
		c.Leases = slices.DeleteFunc(c.Leases, func(l coordinationv1.Lease) bool { return l.Name == LeaderLease })
	}
}

// Field returns a string field of an object, or "" if it is not set.
func Field(o unstructured.Unstructured, path ...string) string {
	text, _, _ := unstructured.NestedString(o.Object, path...)
	return text
}

// IsServer reports whether a node runs a control plane.
func IsServer(n *corev1.Node) bool {
	_, server := n.Labels[labels.ControlPlane]
	return server
}

// InternalIP returns the internal address of a node, or "" if it has none.
func InternalIP(n *corev1.Node) string {
	for _, a := range n.Status.Addresses {
		if a.Type == corev1.NodeInternalIP {
			return a.Address
		}
	}
	return ""
}

// NewestSnapshot returns the newest valid snapshot, which is zero if there is none. One with a date in
// the future is passed over if another has a higher revision, because the clock was set back between them.
func NewestSnapshot(list []apis.Snapshot, now time.Time) (newest apis.Snapshot) {
	var revision int64
	for _, o := range list {
		if o.Status.State == apis.SnapshotGood {
			revision = max(revision, o.Status.Revision)
		}
	}
	for _, o := range list {
		isSuperseded := o.Spec.Created.After(now) && o.Status.Revision < revision
		if o.Status.State == apis.SnapshotGood && !isSuperseded && o.Spec.Created.After(newest.Spec.Created) {
			newest = o
		}
	}
	return newest
}
