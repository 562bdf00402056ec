package formats

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// serverFiles1 returns the files in which format 1 lists servers, next to cluster.json: those of
// the load balancers for the API and for etcd, and the hosts of the etcd members.
func serverFiles1(p config.Paths) []string {
	server := filepath.Dir(p.TLS)
	return []string{filepath.Join(filepath.Dir(p.ClusterFile), "servers.json"), filepath.Join(server, "etcd-servers.json"), filepath.Join(server, "peers.json")}
}

// migrateServers1 stages the file of package membership. In format 1 only machines that joined have
// one, and its presence makes a server reach etcd through the load balancer.
func migrateServers1(cfg config.Config) error {
	p := cfg.Paths()
	if !changedSince(membership.StagedFile(p), append(serverFiles1(p), p.ClusterFile)) {
		return nil
	}
	var cluster membership.Cluster
	var apis, members struct{ Servers []membership.Server }
	var peers []string
	files := serverFiles1(p)
	joined, err := atomicfile.ReadJSON(p.ClusterFile, &cluster)
	for i, into := range []any{&apis, &members, &peers} {
		_, readErr := atomicfile.ReadJSON(files[i], into)
		err = errors.Join(err, readErr)
	}
	epoch, epochErr := fencing.Current(p)
	if err := errors.Join(err, epochErr); err != nil {
		return err
	}
	if !isServer(p) {
		if !joined {
			return nil // the join was not complete
		}
		cluster.Servers = unique(slices.Concat(apis.Servers, cluster.Servers))
		return membership.Stage(p, cluster)
	}
	for _, s := range members.Servers {
		peers = append(peers, s.Name)
	}
	for _, host := range peers {
		cluster.Servers = append(cluster.Servers, membership.ServerAt(net.JoinHostPort(host, strconv.Itoa(int(cfg.API.HTTPSPort)))))
	}
	etcd := datastore.Kind(cfg) == config.DatastoreEtcd
	cluster.Epoch, cluster.Servers = epoch.ID, slices.DeleteFunc(unique(cluster.Servers), func(s membership.Server) bool {
		return !etcd && !joined || !s.Address.IsValid() || s.Address.IsLoopback() || slices.Contains(cfg.Node.IPs, s.Address)
	})
	for i := range cluster.Servers {
		cluster.Servers[i].Etcd = true // the load balancer finds out which ones are voters
	}
	if joined && etcd && cluster.Joined() {
		if err := datastore.MarkJoined(p); err != nil {
			return err
		}
	}
	return membership.Stage(p, cluster)
}

// changedSince reports whether a file is missing or older than one of its sources. The previous
// version changes them if it runs again after a rollback.
func changedSince(file string, sources []string) bool {
	derived, err := os.Stat(file)
	return err != nil || slices.ContainsFunc(sources, func(path string) bool {
		source, err := os.Stat(path)
		return err == nil && source.ModTime().After(derived.ModTime())
	})
}

// unique returns the first server with each name.
func unique(servers []membership.Server) (found []membership.Server) {
	for _, s := range servers {
		if !slices.ContainsFunc(found, func(f membership.Server) bool { return f.Name == s.Name }) {
			found = append(found, s)
		}
	}
	return found
}
