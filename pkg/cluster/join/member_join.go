package join

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/pki"
	kelp "github.com/kelp-project/kelp/pkg/version"
)

// offlineAfter is how long a machine that has joined before waits for a server, before it starts
// with what it has stored.
const offlineAfter = 3 * time.Second

// FetchCluster gets the cluster's settings, CAs and servers from a server, and stores them. A
// machine that has not joined yet waits for a server. Any other machine uses what it has stored if
// no server responds.
func (m *Member) FetchCluster(ctx context.Context) (Cluster, error) {
	stored, known, err := membership.Read(m.paths)
	if err != nil {
		return Cluster{}, err
	}
	limited := ctx
	if known {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, offlineAfter)
		defer cancel()
	}
	var generation string
	cluster, err := m.askCluster(limited, known, &generation)
	if err == nil {
		err = m.see(generation, known)
	}
	var rejected *RejectedError
	switch {
	case err != nil && known && ctx.Err() == nil && !errors.As(err, &rejected):
		log.G(ctx).WithError(err).Warn("no server responds, using stored cluster settings")
		return Cluster{Settings: stored.Settings, Servers: stored.Servers}, nil
	case err != nil:
		return Cluster{}, err
	}
	m.registered, m.external, m.fetched = cluster.Registered, cluster.RegisteredExternal, true
	m.providerID = cluster.RegisteredProviderID
	cluster.Registered, cluster.RegisteredExternal, cluster.RegisteredProviderID = nil, nil, nil
	return cluster, m.store(cluster, func(c *membership.Cluster) { c.Servers = cluster.Servers })
}

// EnsureCertificates gets new certificates for this node if some are missing or due for renewal, or
// if the node's addresses have changed. It also writes the node's kubeconfigs for the API at url.
func (m *Member) EnsureCertificates(ctx context.Context, cfg config.Config, url string) error {
	internal := cfg
	internal.Node.ExternalIPs = nil // servers cannot verify that they belong to this machine
	table := pki.NodeTable(internal)
	reason, err := pki.RenewalReason(table, time.Now())
	if err != nil {
		return err
	}
	if reason == "" && m.fetched && !(slices.Equal(m.registered, cfg.Node.IPs) && slices.Equal(m.external, cfg.Node.ExternalIPs)) {
		reason = "the node's addresses are not registered"
	}
	if id := cfg.ProviderID(); reason == "" && id != "" && m.providerID != nil && *m.providerID != id && !m.statedID {
		reason = "the node's provider ID is not registered"
	}
	// Without a server, a node whose own clock is behind must still start.
	if reason == "" && m.fetched && pki.NotValidYet(table, time.Now()) {
		reason = "a certificate is not valid yet"
	}
	if reason != "" {
		if err := m.requestCertificates(ctx, cfg, table); err != nil {
			return err
		}
		m.registered, m.external, m.statedID = cfg.Node.IPs, cfg.Node.ExternalIPs, m.providerID != nil
		log.G(ctx).WithField("reason", reason).Info("renewed the node's certificates")
	}
	m.joined = true
	return pki.WriteNodeKubeconfigs(cfg, url)
}

func (m *Member) requestCertificates(ctx context.Context, cfg config.Config, table []pki.Entry) error {
	requests, err := pki.Requests(table)
	if err != nil {
		return err
	}
	want := NodeRequest{Name: cfg.Node.Name, IPs: cfg.Node.IPs, ExternalIPs: cfg.Node.ExternalIPs, ProviderID: cfg.ProviderID(), EphemeralToken: m.ephemeralToken(), Requests: requests}
	return m.try(ctx, true, m.current(true, nil, func(ctx context.Context, c *Client) error {
		response, err := c.Node(ctx, want)
		if err != nil {
			return err
		}
		if response.ProviderIDProblem != "" {
			log.G(ctx).WithError(errors.New(response.ProviderIDProblem)).Warn("failed to register provider ID")
		}
		return pki.Install(table, response.Certificates)
	}))
}

// JoinServers gets the keys that all servers share and installs them, which makes this machine a
// server of the cluster. Configure returns the machine's configuration with the cluster's settings.
// JoinServers returns the epoch of the cluster's data.
func (m *Member) JoinServers(ctx context.Context, configure func(Cluster) (config.Config, error)) (e fencing.Epoch, err error) {
	stored, _, err := membership.Read(m.paths)
	if err != nil {
		return e, err
	}
	// An agent trusts only the CA that it has, and remains an agent until store replaces its file.
	isAgent := stored.Joined() && len(stored.Members()) == 0
	m.tokenOnly = true // a node's certificate never makes a server
	var cluster Cluster
	if err := m.try(ctx, isAgent, func(ctx context.Context, c *Client) (err error) {
		cluster, err = c.Cluster(ctx)
		return err
	}); err != nil {
		return e, err
	}
	cfg, err := configure(cluster)
	if err != nil {
		return e, err
	}
	requests, err := pki.Requests(pki.NodeTable(cfg)) // this creates the keys that the server uses later
	if err != nil {
		return e, err
	}
	opener := bundle.NewOpener(m.token.Secret)
	var deriving sync.WaitGroup
	deriving.Go(opener.DeriveKey)
	defer deriving.Wait()
	want := ServerRequest{Name: cfg.Node.Name, IPs: cfg.Node.IPs, ProviderID: cfg.ProviderID(), Request: requests[pki.Kubelet], Kubernetes: kelp.KubernetesVersion, Salt: opener.Salt}
	var response ServerResponse
	if err := m.try(ctx, isAgent, func(ctx context.Context, c *Client) (err error) {
		response, err = c.Server(ctx, want)
		return err
	}); err != nil {
		return e, err
	}
	keys, err := opener.Open(response.Sealed)
	if err != nil {
		return e, err
	}
	if !isAgent { // the file of an earlier server must not mark this join as complete
		if err := membership.Remove(m.paths); err != nil {
			return e, err
		}
	}
	if err := keys.Install(m.paths); err != nil {
		return e, err
	}
	return response.Epoch, m.store(cluster, func(c *membership.Cluster) {
		c.Epoch, c.Servers = response.Epoch.ID, membership.Without(cluster.Servers, cfg.Node.Name, cfg.Node.IPs)
		for i := range c.Servers {
			c.Servers[i].Etcd = true // the load balancer finds out which ones are voters
		}
	})
}

// store writes the CAs and then the file of package membership, which marks the join as complete.
func (m *Member) store(cluster Cluster, setServers func(*membership.Cluster)) error {
	for _, name := range pki.NodeCAs {
		if _, err := pki.ParseChain([]byte(cluster.CAs[name])); err != nil {
			return fmt.Errorf("read CA %s from the server: %w", name, err)
		}
	}
	for _, dir := range []string{m.paths.TLS, m.paths.AgentTLS} {
		if err := atomicfile.MkdirAll(dir, 0o700); err != nil {
			return fmt.Errorf("write the cluster's CAs: %w", err)
		}
	}
	for _, name := range pki.NodeCAs {
		if _, err := atomicfile.WriteIfChanged(pki.CAFiles(m.paths, name).Cert, []byte(cluster.CAs[name]), 0o600); err != nil {
			return fmt.Errorf("write the cluster's CAs: %w", err)
		}
	}
	return membership.Update(m.paths, func(c *membership.Cluster) error {
		c.Settings = cluster.Settings
		setServers(c)
		return nil
	})
}
