package doctor

import (
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/config"
)

func TestRestoredLeaseCountsOnlyWithElection(t *testing.T) {
	t.Parallel()
	restoredInto := func(kind config.DatastoreKind) func(*observe.Evidence) {
		return func(e *observe.Evidence) {
			e.Cluster.Leases = []coordinationv1.Lease{{ObjectMeta: metav1.ObjectMeta{Name: objects.LeaderLease}, Spec: coordinationv1.LeaseSpec{
				HolderIdentity: new("lost"), RenewTime: new(metav1.NewMicroTime(noon.Add(-time.Hour))), LeaseDurationSeconds: new(int32(15)),
			}}}
			e.Cluster.DropUnusedLease(kind)
		}
	}
	fault{restoredInto(config.DatastoreSQLite), issue.Good, []string{"scheduler run on this server"}}.check(t, "SQLite")
	fault{restoredInto(config.DatastoreEtcd), issue.Problem, []string{"lost has not renewed"}}.check(t, "etcd")
}
