package server

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/cluster/identity"
	"github.com/kelp-project/kelp/pkg/cluster/loadbalancer"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/rejoin"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/host/membership"
)

// membersInterval is how often a server lists the etcd members. etcd has no watch for them.
const membersInterval = 10 * time.Second

// growingInterval replaces it on the only voter while there are learners. If that server stopped
// before it had recorded their promotion, it would rejoin them.
const growingInterval = time.Second

// serverList stores the other servers of the cluster on disk, and updates the etcd load balancer.
type serverList struct {
	config    config.Config
	datastore *datastore.Datastore
	machines  *registry.Cache
	balancer  *loadbalancer.Balancer // nil without one
	restart   func()                 // restarts the process
	// lockRestart returns state.ErrPending while another server restarts.
	lockRestart func(context.Context) error
	usesProxy   func(netip.Addr) bool // of this process

	growing bool // see growingInterval
}

// Run updates the list until ctx is done.
func (l *serverList) Run(ctx context.Context) error {
	for {
		machines, changed, err := l.machines.Servers(ctx)
		if err == nil {
			err = l.update(ctx, machines)
		}
		if err != nil && ctx.Err() == nil {
			log.G(ctx).WithError(err).WithField("retry", membersInterval).Warn("failed to update the list of servers")
		}
		pause := membersInterval
		if l.growing && err == nil {
			pause = growingInterval
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-time.After(pause):
		}
	}
}

func (l *serverList) update(ctx context.Context, machines []registry.Machine) error {
	var members []string
	if datastore.Kind(l.config) == config.DatastoreEtcd {
		urls, err := l.datastore.ClientURLs(ctx)
		if err != nil {
			return err
		}
		if l.growing, err = l.datastore.MarkVoters(ctx, l.config); err != nil {
			return err
		}
		if members, err = hostsOf(urls); err != nil {
			return err
		}
	}
	current, err := fencing.Current(l.config.Paths())
	if err != nil {
		return err
	}
	servers := otherServers(machines, l.config.Node.Name, members)
	if len(servers) > 0 {
		if err := datastore.MarkShared(l.config); err != nil {
			return err
		}
	}
	if err := membership.Update(l.config.Paths(), func(c *membership.Cluster) error {
		c.Servers, c.Epoch = servers, current.ID
		return nil
	}); err != nil {
		return err
	}
	l.remember(ctx)
	if restarting, err := l.restartForProxy(ctx, servers); restarting || err != nil {
		return err
	}
	if l.balancer == nil {
		return nil
	}
	etcd := []string{datastore.LocalMember}
	for _, s := range (membership.Cluster{Servers: servers}).Members() {
		etcd = append(etcd, datastore.MemberAt(s.Address.String()))
	}
	return l.balancer.SetServers(etcd)
}

// remember copies the servers to the identity record, which is outside the data directory.
func (l *serverList) remember(ctx context.Context) {
	known, err := rejoin.Known(l.config)
	if err == nil {
		err = identity.UpdateKnown(l.config.Paths(), known)
	}
	if err != nil { // the start has logged a warning if the record cannot be written
		log.G(ctx).WithError(err).Debug("failed to update identity record")
	}
}

// restartForProxy restarts this server if etcd would connect to another one through the proxy. All
// servers need that at the same moment, so it waits while another one restarts: etcd keeps its quorum.
func (l *serverList) restartForProxy(ctx context.Context, servers []membership.Server) (restarting bool, err error) {
	address, found := l.behindProxy(servers)
	if !found {
		return false, nil
	}
	switch err := l.lockRestart(ctx); {
	case errors.Is(err, state.ErrPending):
		return false, nil // Run tries again
	case err != nil:
		return false, err
	}
	log.G(ctx).WithField("address", address).Info("another server joined, restarting so that etcd connects to it without the proxy")
	l.restart()
	return true, nil
}

// behindProxy returns the address of a server to which etcd would connect through the proxy in
// HTTPS_PROXY. etcd reads the exceptions only once in the life of a process. At the next start they
// contain all servers that are stored on disk.
func (l *serverList) behindProxy(servers []membership.Server) (netip.Addr, bool) {
	if datastore.Kind(l.config) != config.DatastoreEtcd {
		return netip.Addr{}, false
	}
	for _, s := range servers {
		if l.usesProxy(s.Address) {
			return s.Address, true
		}
	}
	return netip.Addr{}, false
}

// otherServers returns the servers of the cluster except own. The list members has the hosts of
// etcd members.
func otherServers(machines []registry.Machine, own string, members []string) []membership.Server {
	var servers []membership.Server
	for _, m := range machines {
		if m.Role != registry.Server || m.State == registry.Evicted || m.Name == own || len(m.Addresses) == 0 {
			continue
		}
		address := m.Addresses[0]
		servers = append(servers, membership.Server{Name: m.Name, Address: address, API: m.API, Etcd: slices.Contains(members, address.String())})
	}
	return servers
}

// hostsOf returns the hosts of URLs.
func hostsOf(urls []string) ([]string, error) {
	var hosts []string
	for _, text := range urls {
		u, err := url.Parse(text)
		if err != nil {
			return nil, fmt.Errorf("parse URL of etcd member: %w", err)
		}
		hosts = append(hosts, u.Hostname())
	}
	return hosts, nil
}
