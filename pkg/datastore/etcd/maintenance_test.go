package etcd

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/datastore/maintenance"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// firstIsDown is a cluster whose list of members starts with one that does not respond.
type firstIsDown struct{ clientv3.Cluster }

func (c firstIsDown) MemberList(ctx context.Context, opts ...clientv3.OpOption) (*clientv3.MemberListResponse, error) {
	list, err := c.Cluster.MemberList(ctx, opts...)
	if err == nil {
		list.Members = slices.Insert(list.Members, 0, &etcdserverpb.Member{ID: 1, Name: "down", ClientURLs: []string{"https://127.0.0.1:1"}})
	}
	return list, err
}

func TestFullClusterRecoversWithLearnerAndMemberThatIsDown(t *testing.T) {
	t.Parallel()
	const quota = 16 << 20
	dir, ports := fixture(t)
	first := inputs(dir, ports)
	first.User = []string{fmt.Sprintf("quota-backend-bytes=%d", quota)}
	client, _ := start(t, dir, first)
	_, ports = fixture(t)
	learner := inputs(dir, ports)
	learner.Name, learner.Dir, learner.HTTPSocket, learner.User = "two", filepath.Join(dir, "two"), filepath.Join(dir, "run", "two.sock"), first.User
	learner.JoinClient = func() (*clientv3.Client, error) { return connect(t.Context(), dir, first) }
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { _ = New(learner).Run(t.Context()) }) // a failure shows below
	await := func(what string, check func(context.Context) error) {
		t.Helper()
		if err := poll.Until(t.Context(), 2*time.Minute, check); err != nil {
			t.Fatalf("%s: %v", what, err)
		}
	}
	// The bounds are in percent of the quota.
	learnerUses := func(least, most int64) func(context.Context) error {
		return func(ctx context.Context) error {
			status, err := client.Status(ctx, learner.ClientURL())
			if err == nil && (!status.IsLearner || status.DbSize < quota*least/100 || status.DbSize >= quota*most/100) {
				return fmt.Errorf("its status is %v", status)
			}
			return err
		}
	}
	await("start of the learner", learnerUses(0, 50))
	var full error
	for i := 0; full == nil; i++ {
		_, full = client.Put(t.Context(), fmt.Sprintf("/fill/%d", i), strings.Repeat("x", 1<<20))
	}
	await("replication", learnerUses(50, 1000))
	if _, err := client.Delete(t.Context(), "/fill/", clientv3.WithPrefix()); err != nil {
		t.Fatal(errors.Join(full, err))
	}

	m := maintenance.New(maintenance.Options{LocalURL: first.ClientURL(), Connect: func(...string) (*clientv3.Client, error) {
		c, err := connect(t.Context(), dir, first)
		if err == nil {
			c.Cluster = firstIsDown{c.Cluster}
		}
		return c, err
	}})
	running.Go(func() { _ = m.Maintain(t.Context()) }) // a failure shows below
	// If the learner was defragmented before the deletion, it can stay just below the warning.
	await("defragmentation of the learner", learnerUses(0, 70))
	await("a write", func(ctx context.Context) error {
		_, err := client.Put(ctx, "/after", strings.Repeat("x", 1<<20))
		return err
	})
}
