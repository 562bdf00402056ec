package etcd

import (
	"context"
	"expvar"
	"time"

	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// applyPollInterval is how often the progress of a member that replays its log is checked.
	applyPollInterval = 5 * time.Millisecond
	// electionWait is the time for the first election, which writes to the disk. A new campaign
	// would restart it, so the time doubles with each attempt.
	electionWait = 20 * time.Millisecond
)

// campaign makes a member that is the only voter the leader at once. By itself it would wait for a
// random election timeout. It must have applied its log first: raft checks the log for pending
// membership changes, and panics if entries were compacted.
func campaign(ctx context.Context, s *etcdserver.EtcdServer) {
	id, nextWait := uint64(s.MemberID()), poll.Backoff{Min: electionWait, Max: time.Hour}.Pauses()
	for ctx.Err() == nil && s.Leader() == 0 {
		status, ok := raftStatus()
		if !ok || status.ID != id {
			return // the status belongs to a newer member of this process
		}
		if status.Applied < status.GetCommit() || s.AppliedIndex() < s.CommittedIndex() {
			poll.Pause(ctx, applyPollInterval)
			continue
		}
		if !isOnlyVoter(id, status.Config.Voters.IDs()) {
			return
		}
		// A new member needs its first term in the database, which is otherwise committed after 100
		// ms.
		s.Backend().ForceCommit()
		if err := s.Process(ctx, &raftpb.Message{Type: raftpb.MsgTimeoutNow.Enum(), From: &id, To: &id}); err != nil {
			return // the member is stopping
		}
		poll.Pause(ctx, nextWait())
	}
}

// raftStatus returns the raft status of the member that this process started last. etcd exposes it
// only as a debug variable.
func raftStatus() (status raft.Status, ok bool) {
	published, ok := expvar.Get("raft.status").(expvar.Func)
	if !ok {
		return raft.Status{}, false
	}
	status, ok = published.Value().(raft.Status)
	return status, ok
}

// isOnlyVoter reports whether the member is the only voter.
func isOnlyVoter(id uint64, voters map[uint64]struct{}) bool {
	_, votes := voters[id]
	return votes && len(voters) == 1
}
