package voters

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// removalPrefix contains the members to be removed, by ID, with the names of their nodes. Only
// servers can write there: no permission in the Kubernetes API is enough to remove a server.
const removalPrefix = "/kelp/etcd/leaving/"

// keepNodePrefix contains those of them that keep their Node. Versions without it delete the Node.
const keepNodePrefix = "/kelp/etcd/keep-node/"

// RequestRemoval records that a member is to be removed. The server that runs Controller removes
// it, evicts the machine and deletes its Node.
func RequestRemoval(ctx context.Context, client clientv3.KV, m Member) error {
	return request(ctx, client, m, clientv3.OpDelete(keepNodePrefix+strconv.FormatUint(m.ID, 16)))
}

// RequestDemotion is like RequestRemoval, but the machine keeps its Node and becomes an agent.
func RequestDemotion(ctx context.Context, client clientv3.KV, m Member) error {
	return request(ctx, client, m, clientv3.OpPut(keepNodePrefix+strconv.FormatUint(m.ID, 16), m.Name))
}

func request(ctx context.Context, client clientv3.KV, m Member, node clientv3.Op) error {
	if _, err := client.Txn(ctx).Then(node, clientv3.OpPut(removalPrefix+strconv.FormatUint(m.ID, 16), m.Name)).Commit(); err != nil {
		return fmt.Errorf("request removal of etcd member %s: %w", m.Name, err)
	}
	return nil
}

// CheckRetired returns an error until the request for a member is complete. Its last step evicts the
// machine that has the member's name, so no other one may join with that name before.
func CheckRetired(ctx context.Context, client clientv3.KV, m Member) error {
	asked, err := requestedRemovals(ctx, client)
	if _, open := asked[m.ID]; open {
		return fmt.Errorf("the leader has not finished the removal of %s", m.Name)
	}
	return err
}

// keepsNode reports whether the request for a member came from RequestDemotion.
func keepsNode(ctx context.Context, client clientv3.KV, id uint64) (bool, error) {
	res, err := client.Get(ctx, keepNodePrefix+strconv.FormatUint(id, 16))
	if err != nil {
		return false, fmt.Errorf("read removal request of etcd member %x: %w", id, err)
	}
	return len(res.Kvs) > 0, nil
}

// requestedRemovals returns the node names of the members to be removed, by member ID.
func requestedRemovals(ctx context.Context, client clientv3.KV) (map[uint64]string, error) {
	res, err := client.Get(ctx, removalPrefix, clientv3.WithPrefix())
	if err != nil {
		return nil, fmt.Errorf("list requested removals of etcd members: %w", err)
	}
	names := map[uint64]string{}
	for _, kv := range res.Kvs {
		id, err := strconv.ParseUint(strings.TrimPrefix(string(kv.Key), removalPrefix), 16, 64)
		if err != nil {
			return nil, fmt.Errorf("read key %s: %w", kv.Key, err)
		}
		names[id] = string(kv.Value)
	}
	return names, nil
}

// forgetRemoval deletes the request for a member that was removed.
func forgetRemoval(ctx context.Context, client clientv3.KV, id uint64) error {
	key := strconv.FormatUint(id, 16)
	if _, err := client.Txn(ctx).Then(clientv3.OpDelete(removalPrefix+key), clientv3.OpDelete(keepNodePrefix+key)).Commit(); err != nil {
		return fmt.Errorf("delete removal request of etcd member %x: %w", id, err)
	}
	return nil
}
