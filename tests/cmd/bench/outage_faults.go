package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// leader returns the server that runs the controllers.
func (c outageCluster) leader(ctx context.Context) (*hosts.Host, error) {
	name, err := c.Servers[0].Kubectl(ctx, "-n", "kube-system", "get", "lease", "kelp", "-o", "jsonpath={.spec.holderIdentity}")
	i := slices.IndexFunc(c.Servers, func(h *hosts.Host) bool { return h.Name == name })
	if i < 0 {
		return nil, errors.Join(err, fmt.Errorf("the leader %q is no server", name))
	}
	return c.Servers[i], nil
}

// follower returns another server, if possible one with a replica of the early site.
func (c outageCluster) follower(ctx context.Context) (*hosts.Host, error) {
	leader, err := c.leader(ctx)
	if err != nil {
		return nil, err
	}
	nodes, err := c.nodesOf(ctx, early)
	others := c.except(leader)
	i := slices.IndexFunc(others, func(h *hosts.Host) bool { return slices.Contains(nodes, h.Name) })
	return others[max(i, 0)], err
}

func (c outageCluster) except(h *hosts.Host) []*hosts.Host {
	return slices.DeleteFunc(slices.Clone(c.Servers), func(other *hosts.Host) bool { return other == h })
}

func (c outageCluster) rebootWithKelp(h *hosts.Host, ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stepLimit)
	defer cancel()
	boots := h.Boots()
	if _, err := c.except(h)[0].Run(ctx, hosts.KelpPath, "node", "reboot", h.Name); err != nil {
		return err
	}
	return h.AwaitBoot(ctx, boots)
}

// breakQuorum separates all members of etcd, and checks that the API is down.
func (c outageCluster) breakQuorum(h *hosts.Host, ctx context.Context) error {
	if err := c.onAll(ctx, `nft 'add table inet faults; add chain inet faults in { type filter hook input priority -10; }
		add rule inet faults in tcp dport 2380 reject with tcp reset; add rule inet faults in tcp sport 2380 reject with tcp reset'`); err != nil {
		return err
	}
	if _, err := h.Kubectl(ctx, "--request-timeout=3s", "get", "--raw=/api/v1/namespaces/default"); err == nil {
		return errors.New("the API works without quorum")
	}
	return nil
}

func (c outageCluster) restoreQuorum(ctx context.Context) error {
	return c.onAll(ctx, "nft delete table inet faults")
}
