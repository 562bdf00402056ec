package datastore

import (
	"context"
	"errors"
	"os"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/datastore/etcd"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// The second of two servers is a learner, and has the only copy of the data if the first one is lost.
func TestDataOfALearnerCanBeReadWithoutItsVoter(t *testing.T) {
	t.Parallel()
	voter, learner := newMachine(t), newMachine(t)
	if err := errors.Join(os.RemoveAll(learner.paths.TLS), copyPrivate(learner.paths.TLS, voter.paths.TLS)); err != nil {
		t.Fatal(err)
	}
	first := newEtcd(voter.in, voter.paths)
	learner.cfg.Node.Name, learner.in.Name = "two", "two"
	learner.in.JoinClient = func() (*clientv3.Client, error) { return first.Client() }
	if err := first.WithClient(t.Context(), func(ctx context.Context, c *clientv3.Client) error {
		if _, err := c.Put(ctx, "/registry/precious", "value"); err != nil {
			return err
		}
		member := etcd.New(learner.in)
		running, stop := context.WithCancel(ctx)
		stopped := make(chan error, 1)
		go func() { stopped <- member.Run(running) }()
		err := poll.Until(ctx, 3*time.Minute, func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, probeTimeout)
			defer cancel()
			own, err := first.Client(member.URL())
			if err != nil {
				return err
			}
			defer own.Close()
			_, err = own.Get(ctx, "/registry/precious", clientv3.WithSerializable()) // it serves after it has caught up
			return err
		})
		stop()
		return errors.Join(err, <-stopped)
	}); err != nil {
		t.Fatal(err)
	}
	if !isLearner(learner.paths, "two") || isLearner(voter.paths, "one") {
		t.Fatal("the roles of the members are read wrongly")
	}
	if err := ReadOffline(t.Context(), learner.cfg, func(ctx context.Context, _ *Datastore, c *clientv3.Client) error {
		res, err := c.Get(ctx, "/registry/precious")
		if err == nil && len(res.Kvs) != 1 {
			t.Error("the key is missing")
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
}
