package leader

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/cluster/failover"
	"github.com/kelp-project/kelp/pkg/datastore/voters"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

// observeQuorum tells the claims whether the servers could act on the death of their nodes.
func (p *pairs) observeQuorum(ctx context.Context, claims []*pairedClaim, nodes map[string]*corev1.Node) {
	if !slices.ContainsFunc(claims, func(c *pairedClaim) bool { return c.Mode == standby.Auto }) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, actionTimeout)
	defer cancel()
	list, err := p.listVoters(ctx)
	if err != nil || slices.ContainsFunc(list, func(v standby.Voter) bool { return !v.Live }) {
		list, err = p.listVoters(ctx) // one late answer must not end all leases
	}
	if err == nil && p.failover.CheckProbes != nil {
		err = p.failover.CheckProbes(ctx)
	}
	for _, c := range claims {
		reason := err
		if reason == nil {
			reason = failover.CheckMostRemain(nodes, c.Node)
		}
		c.Voters = list
		c.Undetected = hint.Wrap(reason, "kelp doctor")
	}
}

func (p *pairs) listVoters(ctx context.Context) (list []standby.Voter, _ error) {
	if p.failover.Etcd == nil {
		return nil, nil
	}
	client, err := p.failover.Etcd()
	if err != nil {
		return nil, fmt.Errorf("could not check the quorum: %w", err)
	}
	defer client.Close()
	members, err := voters.Observe(ctx, client)
	if err != nil {
		return nil, fmt.Errorf("could not check the quorum: %w", err)
	}
	for _, m := range members {
		if !m.Learner {
			list = append(list, standby.Voter{Name: m.Name, Live: m.Reachable})
		}
	}
	return list, nil
}
