package rejoin

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/datastore/etcd"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// Rejoin prepares a server to get the cluster's data from the other servers if its own data is lost
// or outdated. It returns an error if the data is outdated and cannot be replaced yet. Remembered is
// from outside the data directory.
func (p Peers) Rejoin(ctx context.Context, remembered fencing.Known) error {
	cfg := p.config
	if datastore.Kind(cfg) == config.DatastoreExternal {
		return nil
	}
	own, err := datastore.Generation(cfg)
	if err != nil {
		return err
	}
	servers, outdated, err := Others(cfg, remembered)
	if err != nil {
		return err
	}
	if installed, err := bundle.Installed(cfg.Paths()); err != nil || !installed || len(servers) == 0 && !outdated {
		return err // without the cluster's keys this machine starts a new cluster
	}
	found := compare(own, p.ask(ctx, servers))
	found.logConflicts(ctx, cfg.Paths())
	hasData := datastore.HasData(cfg)
	lost := !hasData && !datastore.Joined(cfg) && slices.ContainsFunc(servers, func(s membership.Server) bool { return s.Etcd })
	switch {
	case lost && found.forked:
		return fmt.Errorf("%s: %s; stop kelp on the server whose data to discard", epochConflict, strings.Join(found.conflicts, " "))
	case lost || !hasData && found.superseded:
		return p.discardData(ctx, found, servers)
	case outdated && !found.superseded:
		return outdatedError(servers, errors.New("none of them responds with that data"))
	case found.superseded || etcd.LostEntries(cfg.Paths().Etcd):
		return p.replaceData(ctx, found, servers, outdated || own.Alone())
	case datastore.OnlyVoter(cfg) && p.confirm(ctx, found) == nil: // the others have a quorum without it
		return p.discardData(ctx, found, servers)
	}
	return nil
}

// Others returns the other servers of the cluster. It reports whether this server's data is older than
// what it remembers, or what another server has reported; it then adds the servers from there.
func Others(cfg config.Config, remembered fencing.Known) (servers []membership.Server, outdated bool, err error) {
	own, err := Known(cfg)
	if err != nil {
		return nil, false, err
	}
	var notice fencing.Known
	if _, err := atomicfile.ReadJSON(cfg.Paths().Superseded, &notice); err != nil {
		return nil, false, err
	}
	servers = own.Servers
	for _, k := range []fencing.Known{remembered, notice} {
		if datastore.HasData(cfg) && k.Generation.Supersedes(own.Generation) {
			servers, outdated = merge(k.Servers, servers, cfg.Node), true
		}
	}
	return servers, outdated, nil
}

// replaceData discards this server's data if a quorum confirms the newest generation. Otherwise it
// returns an error if mustNotServe is set.
func (p Peers) replaceData(ctx context.Context, found comparison, servers []membership.Server, mustNotServe bool) error {
	err := errors.New("datastore.kind is sqlite on this server; set it to auto")
	if p.config.Datastore.Kind != config.DatastoreSQLite {
		err = poll.Until(ctx, p.timeout, func(ctx context.Context) error { return p.confirm(ctx, found) })
	}
	switch {
	case err == nil:
		return p.discardData(ctx, found, servers)
	case mustNotServe:
		return outdatedError(found.servers, err)
	}
	log.G(ctx).WithError(err).WithField("servers", serverNames(found.servers)).Warn("other servers have newer data, but no quorum confirms it; starting with local data")
	return nil
}

func outdatedError(servers []membership.Server, cause error) error {
	text := "this server has older data than its cluster had, for example from a backup of the machine"
	if len(servers) > 0 {
		text += fmt.Sprintf(", and cannot get the newer data from %s: %v", serverNames(servers), cause)
	}
	return hint.New(text, "start the servers with the newer data, and this one rejoins them; if they are lost, run kelp server --cluster-reset on the server with the newest data, or restore a snapshot")
}

// merge returns the servers of both lists, each once and without this one.
func merge(newer, older []membership.Server, own config.Node) []membership.Server {
	for _, s := range newer {
		older = membership.Without(older, s.Name, []netip.Addr{s.Address})
	}
	return membership.Without(slices.Concat(newer, older), own.Name, own.IPs)
}

// discardData moves this server's data, if any, to a backup directory. The datastore then starts
// with the data of the servers that have the newest generation.
func (p Peers) discardData(ctx context.Context, found comparison, servers []membership.Server) error {
	paths, hadData := p.config.Paths(), datastore.HasData(p.config)
	next := membership.Cluster{Servers: slices.Clone(servers)}
	for i, s := range servers {
		next.Servers[i].Etcd = slices.Contains(found.servers, s) || len(found.servers) == 0 && s.Etcd
	}
	if err := membership.Update(paths, func(c *membership.Cluster) error {
		c.Epoch, c.Servers = found.newest.ID, next.Servers
		return nil
	}); err != nil {
		return err
	}
	backups, err := datastore.Join(p.config, found.newest.Epoch, "rejoin", time.Now())
	if err != nil {
		return err
	}
	if entry := log.G(ctx).WithField("servers", serverNames(next.Members())); hadData {
		entry.WithField("reason", found.newest.Reason).WithField("path", strings.Join(backups, " ")).Warn("other servers have newer data, moved local data to a backup directory and rejoining")
	} else {
		entry.Warn("local data is missing, rejoining the other servers; if they are lost, restore a snapshot with kelp snapshot restore")
	}
	return atomicfile.Remove(paths.Superseded)
}

// StepBack handles the notice of another server that this one runs with an old copy of the data. It
// stores the notice and calls restart: the start then rejoins the cluster, or refuses to serve.
func StepBack(ctx context.Context, cfg config.Config, newer fencing.Known, restart func()) error {
	own, err := datastore.Generation(cfg)
	if err != nil || !own.Alone() || !newer.Generation.Supersedes(own) {
		return err
	}
	if err := atomicfile.WriteJSON(cfg.Paths().Superseded, newer); err != nil {
		return err
	}
	log.G(ctx).WithField("servers", serverNames(newer.Servers)).Error("this server runs with older data than its cluster, restarting to rejoin it; writes since its start are only in the backup of its data")
	restart()
	return nil
}
