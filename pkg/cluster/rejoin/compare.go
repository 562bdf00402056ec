package rejoin

import (
	"context"
	"path/filepath"
	"slices"
	"strings"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/cluster/join"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/host/membership"
)

// epochConflict is the error for servers that were restored or reset independently.
const epochConflict = "cluster was restored or reset on two servers independently"

// comparison is the result of comparing this server's generation with those of the other servers.
type comparison struct {
	newest     fencing.Generation
	superseded bool                // the data of this server is outdated
	forked     bool                // two servers have newer epochs that conflict with each other
	servers    []membership.Server // other servers with the newest generation
	conflicts  []string            // names of servers that were restored or reset independently
	alone      []response          // servers that serve older data as a cluster of their own
}

// response is the report of another server.
type response struct {
	server membership.Server
	join.Report
}

// compare compares the generation of this server with those of others.
func compare(own fencing.Generation, others []response) comparison {
	c := comparison{newest: own}
	for _, o := range others {
		if o.Supersedes(c.newest) {
			c.newest = o.Generation
		}
	}
	c.forked = slices.ContainsFunc(others, func(o response) bool { return o.Supersedes(own) && o.ConflictsWith(c.newest.Epoch) })
	for _, o := range others {
		if o.ConflictsWith(own.Epoch) || c.forked && o.Supersedes(own) {
			c.conflicts = append(c.conflicts, o.server.Name)
		}
		if o.ID == c.newest.ID && !c.newest.Supersedes(o.Generation) {
			c.servers = append(c.servers, o.server)
		}
		if own.Supersedes(o.Generation) && o.Alone() {
			c.alone = append(c.alone, o)
		}
	}
	c.superseded = c.newest.Supersedes(own) && !c.forked
	return c
}

// logConflicts logs the servers that were restored or reset independently, if there are any.
func (c comparison) logConflicts(ctx context.Context, paths config.Paths) {
	if len(c.conflicts) > 0 {
		log.G(ctx).WithField("servers", strings.Join(c.conflicts, " ")).WithField("path", filepath.Dir(paths.Etcd)).
			Error(epochConflict + "; choose which data to discard, stop kelp on that server, move this directory away, and start kelp")
	}
}

func serverNames(servers []membership.Server) string {
	var list []string
	for _, s := range servers {
		list = append(list, s.Name)
	}
	return strings.Join(list, " ")
}
