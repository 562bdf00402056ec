package registry

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	corelisters "k8s.io/client-go/listers/core/v1"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/latest"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/pki"
)

// checkEvery is how often a server compares its record with its certificate and addresses.
// kelp certificate rotate changes the key while the server runs.
const checkEvery = 15 * time.Second

// Controller keeps the registry up to date: Run registers this server, and FollowNodes records
// changes of Nodes.
type Controller struct {
	// Machines is filled while Run runs.
	Machines *Cache

	cfg   config.Config
	store *state.Store
	nodes *latest.Value[corelisters.NodeLister]
	names *latest.Value[[]string] // in the certificate of this server's API server
}

// NewController returns the controller of a server.
func NewController(cfg config.Config, s *state.Store) *Controller {
	return &Controller{Machines: NewCache(s), cfg: cfg, store: s, nodes: latest.New[corelisters.NodeLister](), names: latest.Of(pki.APINames(cfg))}
}

// SetAPINames changes the APINames in the record of this server, at its next check.
func (c *Controller) SetAPINames(names []string) { c.names.Set(names) }

// Run registers this server, with or without a kubelet, and reads the registry until ctx ends. It
// returns a RejectedError if this server was evicted.
func (c *Controller) Run(ctx context.Context) error {
	own := Request{
		Name: c.cfg.Node.Name, Role: Server, Addresses: c.cfg.Node.IPs, External: c.cfg.Node.ExternalIPs, API: APIAddress(c.cfg),
		Proof: OwnCertificate,
	}
	group, ctx := errgroup.WithContext(ctx)
	registered := false
	loop := poll.Loop{Every: checkEvery, Warning: "failed to register this server"}
	group.Go(func() error {
		return loop.RunTimed(ctx, func(ctx context.Context) (time.Duration, error) {
			err := c.registerServer(ctx, own)
			if err == nil && !registered {
				err = c.stateProviderID(ctx)
			}
			switch {
			case errors.As(err, new(*RejectedError)):
				return 0, poll.Permanent(err)
			case registered:
				return checkEvery, err
			case err != nil:
				return time.Second, err
			}
			// The cache starts now, so that it always contains this server.
			registered = true
			group.Go(func() error { return c.Machines.Run(ctx) })
			return checkEvery, nil
		})
	})
	return group.Wait()
}

// Ready returns nil when this server is registered and the registry was read. It reports copies.
func (c *Controller) Ready(ctx context.Context) error {
	health.Report(ctx, health.MachineCopied, c.copies())
	if _, known := c.Machines.ByName(c.cfg.Node.Name); !known {
		return errors.New("this server is not registered yet")
	}
	return nil
}

// registerServer registers this server unless its record is up to date.
func (c *Controller) registerServer(ctx context.Context, own Request) error {
	chain, err := pki.ReadChain(pki.FilesOf(c.cfg.Paths(), pki.Kubelet).Cert)
	if err != nil {
		return fmt.Errorf("read this server's certificate: %w", err)
	}
	own.Key = KeyHash(chain[0].RawSubjectPublicKeyInfo)
	own.APINames, _, _ = c.names.Peek()
	m, known := c.Machines.ByName(own.Name)
	sameAddresses := slices.Equal(m.Addresses, own.Addresses) && slices.Equal(m.External, own.External) && slices.Equal(m.APINames, own.APINames)
	if known && m.State == Joined && sameAddresses && len(m.Keys) > 0 && m.Keys[0] == own.Key {
		return nil
	}
	return Register(ctx, c.store, own, time.Now())
}

// KubeletAddresses returns the addresses at which the kubelet of a node serves. There are none
// while the node is unknown.
func (c *Controller) KubeletAddresses(node string) []netip.AddrPort {
	lister, ok, _ := c.nodes.Peek()
	if !ok {
		return nil
	}
	n, err := lister.Get(node)
	if err != nil {
		return nil
	}
	m, _ := c.Machines.ByName(node)
	var found []netip.AddrPort
	for _, address := range m.Addresses {
		if port := n.Status.DaemonEndpoints.KubeletEndpoint.Port; port > 0 {
			found = append(found, netip.AddrPortFrom(address, uint16(port)))
		}
	}
	return found
}

// PodGateways returns this server's addresses on the bridge of its pods: the first one of each pod
// CIDR.
func (c *Controller) PodGateways() []netip.Addr {
	m, _ := c.Machines.ByName(c.cfg.Node.Name)
	var found []netip.Addr
	for _, r := range m.Assigned.PodCIDRs {
		found = append(found, r.Masked().Addr().Next())
	}
	return found
}
