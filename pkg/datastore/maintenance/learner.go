package maintenance

import (
	"context"
	"time"

	"go.etcd.io/etcd/server/v3/etcdserver"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// DefragmentLearner defragments the database of an embedded member while it is a learner, until ctx
// ends. A learner rejects the request of Maintain, but its size counts for the NOSPACE alarm.
func DefragmentLearner(ctx context.Context, server *etcdserver.EtcdServer) {
	var last time.Time
	poll.Pause(ctx, retryInterval) // the member is starting
	loop := poll.Loop{Every: retryInterval, Backoff: poll.Backoff{Min: interval + retryInterval}, Warning: "failed to defragment etcd database"}
	_ = loop.Run(ctx, func(ctx context.Context) error { // no error is permanent
		if !server.IsMemberExist(server.MemberID()) || !server.IsLearner() {
			return nil
		}
		db := server.Backend()
		own := Member{Name: server.Cfg.Name, Learner: true, Size: db.Size(), InUse: db.SizeInUse(), Quota: server.Cfg.QuotaBackendBytes, Defragmented: last}
		if !own.due(len(server.Alarms()) > 0, time.Now()) {
			return nil
		}
		last = time.Now()
		if err := server.Defragment(); err != nil {
			return err
		}
		logDefragmented(ctx, own, time.Since(last))
		return nil
	})
}
