package maintenance

import (
	"context"
	"fmt"
	"slices"
	"sync"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// members returns the databases of the reachable members. It asks all at once, because a request to one
// that is down lasts until its deadline.
func (m *Manager) members(ctx context.Context, client *clientv3.Client) ([]Member, error) {
	limited, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	list, err := client.MemberList(limited)
	if err != nil {
		return nil, fmt.Errorf("list etcd members: %w", err)
	}
	limited, cancel = context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	members := make([]Member, len(list.Members))
	var all sync.WaitGroup
	for i, member := range list.Members {
		if len(member.ClientURLs) == 0 {
			continue
		}
		all.Go(func() {
			url := member.ClientURLs[len(member.ClientURLs)-1]
			status, err := client.Status(limited, url)
			if err != nil {
				return // unreachable
			}
			m.mu.Lock()
			defer m.mu.Unlock()
			members[i] = Member{
				ID: member.ID, Name: member.Name, URL: url, Leader: status.Leader == member.ID, Learner: member.IsLearner,
				Size: status.DbSize, InUse: status.DbSizeInUse, Quota: status.DbSizeQuota, Defragmented: m.defragged[member.ID],
			}
		})
	}
	all.Wait()
	return slices.DeleteFunc(members, func(m Member) bool { return m.URL == "" }), nil
}
