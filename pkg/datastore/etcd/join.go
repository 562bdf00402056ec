package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/containerd/log"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// joinRetryInterval is the time between attempts to join, while other servers start, stop or
	// join.
	joinRetryInterval = time.Second
	requestTimeout    = 5 * time.Second
)

// joinCluster adds this member, which has no data yet, to the cluster as a learner and returns the
// other members. It retries until ctx ends. It replaces a member with the same name or address.
func joinCluster(ctx context.Context, c clientv3.Cluster, in Inputs) (others map[string]string, err error) {
	var logged string
	err = poll.Retry(ctx, "", poll.Backoff{Min: joinRetryInterval}, func(ctx context.Context) (err error) {
		others, err = addMember(ctx, c, in)
		if err != nil && err.Error() != logged { // not a warning: servers join one at a time
			logged = err.Error()
			log.G(ctx).WithError(err).WithField("retry", joinRetryInterval).Info("waiting to join etcd cluster")
		}
		return err
	})
	return others, err
}

func addMember(ctx context.Context, c clientv3.Cluster, in Inputs) (map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	list, err := c.MemberList(ctx)
	if err != nil {
		return nil, fmt.Errorf("list etcd members: %w", err)
	}
	members, added := list.Members, false
	for _, m := range list.Members {
		switch mine := slices.Contains(m.PeerURLs, in.PeerURL()); {
		case mine && m.Name == "":
			added = true // by an attempt that was interrupted
		case mine || m.Name == in.Name:
			if _, err := c.MemberRemove(ctx, m.ID); err != nil {
				return nil, fmt.Errorf("remove old etcd member %s: %w", in.Name, err)
			}
			return nil, fmt.Errorf("removed old etcd member %s, adding the new one", in.Name)
		}
	}
	if !added {
		res, err := c.MemberAddAsLearner(ctx, []string{in.PeerURL()})
		if err != nil {
			return nil, fmt.Errorf("add etcd member %s: %w", in.Name, err)
		}
		members = res.Members
	}
	return peersOf(members, in.PeerURL()), nil
}

// peersOf returns the peer URLs of all members except the one at url. A member that has not started
// has no name; etcd requires one but does not compare it.
func peersOf(members []*etcdserverpb.Member, url string) map[string]string {
	others := map[string]string{}
	for _, m := range members {
		if slices.Contains(m.PeerURLs, url) || len(m.PeerURLs) == 0 {
			continue
		}
		name := cmp.Or(m.Name, "joining-"+strconv.FormatUint(m.ID, 16))
		others[name] = m.PeerURLs[0]
	}
	return others
}

// joinAndRun joins the cluster and serves. It retries if etcd does not start because of the other
// members.
func (m *Member) joinAndRun(ctx context.Context) error {
	client, err := m.in.JoinClient()
	if err != nil {
		return err
	}
	defer client.Close()
	for {
		in := m.in
		if in.Peers, err = joinCluster(ctx, client, in); err != nil {
			return nil // ctx is done
		}
		err := m.serve(ctx, in)
		if err == nil || !causedByPeers(err) {
			return err
		}
		log.G(ctx).WithError(err).WithField("retry", joinRetryInterval).Info("waiting to join etcd cluster")
		if err := os.RemoveAll(filepath.Join(in.Dir, "member")); err != nil {
			return errors.Join(err, fmt.Errorf("clear etcd directory: %w", err))
		}
		poll.Pause(ctx, joinRetryInterval)
	}
}

// peerErrors are the errors of etcd's bootstrapExistingClusterNoWAL that depend on the responses of
// other members. They occur before the new member has any data. etcd has no error types for them.
var peerErrors = []string{
	"cannot fetch cluster info from peer urls",  // no member responds
	"error validating peerURLs",                 // the members have changed
	"incompatible with current running cluster", // the versions differ, or no member reports one in time
}

func causedByPeers(err error) bool {
	return slices.ContainsFunc(peerErrors, func(text string) bool { return strings.Contains(err.Error(), text) })
}
