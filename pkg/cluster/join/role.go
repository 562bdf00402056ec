package join

import (
	"context"
	"errors"

	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/pki"
)

// TryToken returns the cluster if a server of this machine's cluster accepts the configured token for
// a role, or the certificate if there is no token. It stores nothing, and does not use up the token.
func (m *Member) TryToken(ctx context.Context, role token.Role) (Cluster, error) {
	trial := *m
	trial.tokenOnly = m.token.Secret != ""
	if trial.tokenOnly && m.token.Hash == "" { // a secret alone is that of a default token
		hash, err := pki.ClusterHash(m.paths)
		if err != nil {
			return Cluster{}, err
		}
		trial.token = token.Token{Hash: hash, Role: role, ID: string(role), Secret: m.token.Secret}
	}
	return trial.askCluster(ctx, true, nil)
}

// Evicted reports whether a server responds that this machine was evicted.
func (m *Member) Evicted(ctx context.Context) bool {
	trial := *m
	trial.token = token.Token{}
	_, err := trial.askCluster(ctx, true, nil)
	var rejected *RejectedError
	return errors.As(err, &rejected) && rejected.code == codeEvicted
}

// ReturnAsAgent registers a server that has left as an agent, with the key that its node has. It waits
// until the cluster has recorded that the server has left. Configure returns the machine's
// configuration with the cluster's settings.
func (m *Member) ReturnAsAgent(ctx context.Context, configure func(Cluster) (config.Config, error)) error {
	cluster, err := m.askCluster(ctx, true, nil)
	if err != nil {
		return err
	}
	cfg, err := configure(cluster)
	if err != nil {
		return err
	}
	if err := m.store(cluster, func(c *membership.Cluster) {
		c.Epoch, c.Servers = "", membership.Without(cluster.Servers, cfg.Node.Name, cfg.Node.IPs)
	}); err != nil {
		return err
	}
	internal := cfg
	internal.Node.ExternalIPs = nil // as in EnsureCertificates
	return m.requestCertificates(ctx, cfg, pki.NodeTable(internal))
}

// askCluster waits for the response of a server that is not outdated: see try and current.
func (m *Member) askCluster(ctx context.Context, known bool, generation *string) (cluster Cluster, err error) {
	err = m.try(ctx, known, m.current(known, generation, func(ctx context.Context, c *Client) (err error) {
		cluster, err = c.Cluster(ctx)
		return err
	}))
	return cluster, err
}
