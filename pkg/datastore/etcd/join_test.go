package etcd

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// unreachableOnce is a cluster whose members cannot be reached right after a member was added.
type unreachableOnce struct{ clientv3.Cluster }

func (c unreachableOnce) MemberAddAsLearner(ctx context.Context, peers []string) (*clientv3.MemberAddResponse, error) {
	res, err := c.Cluster.MemberAddAsLearner(ctx, peers)
	if err != nil {
		return nil, err
	}
	for _, m := range res.Members {
		if m.ID != res.Member.ID {
			m.PeerURLs = []string{"https://127.0.0.1:1"}
		}
	}
	return res, nil
}

func TestJoinIsRetriedIfNoMemberResponds(t *testing.T) {
	t.Parallel()
	dir, ports := fixture(t)
	first := inputs(dir, ports)
	client, _ := start(t, dir, first)
	_, ports = fixture(t)
	second := inputs(dir, ports)
	second.Name, second.Dir, second.HTTPSocket = "two", filepath.Join(dir, "two"), filepath.Join(dir, "run", "two.sock")
	second.JoinClient = func() (*clientv3.Client, error) {
		c, err := connect(t.Context(), dir, first)
		if err == nil {
			c.Cluster = unreachableOnce{c.Cluster}
		}
		return c, err
	}
	running, exited := context.WithCancelCause(t.Context())
	var run sync.WaitGroup
	run.Go(func() { exited(New(second).Run(t.Context())) })
	t.Cleanup(run.Wait)
	if err := poll.Until(running, 2*time.Minute, func(ctx context.Context) error {
		list, err := client.MemberList(ctx)
		// A member publishes its name when it has started.
		if err == nil && !slices.ContainsFunc(list.Members, func(m *etcdserverpb.Member) bool { return m.Name == second.Name }) {
			err = errors.New("the second member has not started")
		}
		return err
	}); err != nil {
		t.Errorf("%v; Run returned %v", err, context.Cause(running))
	}
}
