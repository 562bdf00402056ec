package datastore

import (
	"context"
	"fmt"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/datastore/voters"
)

// MemberChecker returns a function that checks whether the etcd member at host:port can serve
// requests: it is a voter and has a leader. The function keeps one connection for each member.
func (d *Datastore) MemberChecker() func(ctx context.Context, server string) error {
	var mu sync.Mutex
	clients := map[string]*clientv3.Client{}
	clientFor := func(server string) (*clientv3.Client, error) {
		mu.Lock()
		defer mu.Unlock()
		if c := clients[server]; c != nil {
			return c, nil
		}
		c, err := d.Client("https://" + server)
		if err == nil {
			clients[server] = c
		}
		return c, err
	}
	return func(ctx context.Context, server string) error {
		client, err := clientFor(server)
		if err != nil {
			return err
		}
		status, err := pb.NewMaintenanceClient(client.ActiveConnection()).Status(ctx, &pb.StatusRequest{})
		switch {
		case err != nil:
			return fmt.Errorf("get status of etcd member %s: %w", server, err)
		case status.GetIsLearner():
			return fmt.Errorf("etcd member %s is a learner and cannot serve requests", server)
		case status.GetLeader() == 0:
			return fmt.Errorf("etcd member %s has no leader", server)
		}
		return nil
	}
}

// ObserveMembers returns the etcd members and their state.
func (d *Datastore) ObserveMembers(ctx context.Context) ([]voters.Member, error) {
	client, err := d.Client()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return voters.Observe(ctx, client)
}
