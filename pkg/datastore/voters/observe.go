package voters

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// statusTimeout is the limit for a status request to a member.
const statusTimeout = 2 * time.Second

// Member is an etcd member as observed by this server.
type Member struct {
	ID        uint64 `json:"-"`
	Name      string `json:"name"` // of the node; empty if it never started
	Learner   bool   `json:"learner"`
	Leader    bool   `json:"leader"`
	Reachable bool   `json:"reachable"`
	// Behind is the number of log entries that it has not applied yet.
	Behind   uint64   `json:"behind"`
	DBSize   int64    `json:"dbSize"` // bytes
	Revision int64    `json:"revision"`
	URLs     []string `json:"urls,omitempty"` // for clients
	Problem  string   `json:"problem,omitempty"`
	// UnreachableFor is the time since it was last reachable.
	UnreachableFor time.Duration `json:"-"`
	// RemovalReason is why it must be removed, empty if it stays.
	RemovalReason string `json:"-"`
}

// Observe returns the members of the cluster and their state. Errors of single members are in
// Problem.
func Observe(ctx context.Context, client *clientv3.Client) ([]Member, error) {
	listing, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	list, err := client.MemberList(listing)
	if err != nil {
		return nil, fmt.Errorf("list etcd members: %w", err)
	}
	members, applied := make([]Member, len(list.Members)), make([]uint64, len(list.Members))
	var all sync.WaitGroup
	for i, m := range list.Members {
		all.Go(func() { members[i], applied[i] = observe(ctx, client, m) })
	}
	all.Wait()
	for i := range members {
		if members[i].Reachable {
			members[i].Behind = slices.Max(applied) - applied[i]
		}
	}
	return members, nil
}

func observe(ctx context.Context, client *clientv3.Client, m *etcdserverpb.Member) (member Member, applied uint64) {
	member = Member{ID: m.ID, Name: m.Name, Learner: m.IsLearner, URLs: m.ClientURLs}
	if len(m.ClientURLs) == 0 {
		member.Problem = "not started yet"
		return member, 0
	}
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	status, err := client.Status(ctx, m.ClientURLs[0])
	if err != nil {
		member.Problem = "unreachable: " + err.Error()
		return member, 0
	}
	member.Leader, member.DBSize, member.Revision = status.Leader == m.ID, status.DbSize, status.Header.Revision
	// Without a leader the member, or the whole cluster, has lost the majority.
	member.Reachable = status.Leader != 0
	if !member.Reachable {
		member.Problem = "has no leader"
	}
	return member, status.RaftAppliedIndex
}
