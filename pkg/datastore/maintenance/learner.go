package maintenance

import (
	"context"
	"time"

	"github.com/containerd/log"
	"go.etcd.io/etcd/server/v3/etcdserver"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// DefragmentLearner defragments the database of an embedded member while it is a learner, until ctx
// ends. A learner rejects the request of Maintain, but its size counts for the NOSPACE alarm.
func DefragmentLearner(ctx context.Context, server *etcdserver.EtcdServer) {
	var last time.Time
	for poll.Pause(ctx, retryInterval); ctx.Err() == nil; poll.Pause(ctx, retryInterval) {
		if !server.IsMemberExist(server.MemberID()) || !server.IsLearner() {
			continue
		}
		db := server.Backend()
		own := Member{Name: server.Cfg.Name, Size: db.Size(), InUse: db.SizeInUse(), Quota: server.Cfg.QuotaBackendBytes, Defragmented: last}
		if !own.due(len(server.Alarms()) > 0, time.Now()) {
			continue
		}
		last = time.Now()
		if err := server.Defragment(); err != nil {
			log.G(ctx).WithError(err).WithField("name", own.Name).Warn("failed to defragment etcd database")
			poll.Pause(ctx, interval)
			continue
		}
		logDefragmented(ctx, own, time.Since(last))
	}
}
