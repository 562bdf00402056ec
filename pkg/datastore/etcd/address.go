package etcd

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/containerd/log"
	"go.etcd.io/etcd/server/v3/etcdserver"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// addressRetryInterval is the time between attempts to announce a new address. It takes a majority,
// which may not be running yet.
const addressRetryInterval = time.Second

// announceAddress updates this member's peer URL in the cluster, until it succeeds or ctx ends.
// etcd itself keeps the URL that the member was added with.
func announceAddress(ctx context.Context, s *etcdserver.EtcdServer, peerURL string) {
	_ = poll.Retry(ctx, "", poll.Backoff{Min: addressRetryInterval}, func(ctx context.Context) error { return updateAddress(ctx, s, peerURL) })
}

func updateAddress(ctx context.Context, s *etcdserver.EtcdServer, peerURL string) error {
	m := s.Cluster().Member(s.MemberID())
	if m == nil {
		return fmt.Errorf("%s is not a member of the cluster", s.MemberID())
	}
	if slices.Equal(m.PeerURLs, []string{peerURL}) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	m.PeerURLs = []string{peerURL}
	if _, err := s.UpdateMember(ctx, *m); err != nil {
		return fmt.Errorf("update peer address of %s: %w", m.Name, err)
	}
	log.G(ctx).WithField("address", peerURL).Info("updated peer address of etcd member")
	return nil
}
