package formats

import (
	"errors"
	"net"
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

// migrateServers1 writes the file of package membership. In format 1 only machines that joined have
// one, and its presence makes a server reach etcd through the load balancer.
func migrateServers1(cfg config.Config) error {
	p := cfg.Paths()
	if isServer(p) && !lacksKeysOfFormat2(p) {
		return nil // the keys are written afterwards, and the running server may have updated the file since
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
		if err := atomicfile.WriteJSON(p.ClusterFile, cluster); err != nil {
			return err
		}
		return atomicfile.Remove(files[0]) // the next start must not add its servers again
	}
	for _, s := range members.Servers {
		peers = append(peers, s.Name)
	}
	for _, host := range peers {
		cluster.Servers = append(cluster.Servers, membership.ServerAt(net.JoinHostPort(host, strconv.Itoa(int(cfg.API.HTTPSPort)))))
	}
	etcd := datastore.Kind(cfg) == config.DatastoreEtcd
	cluster.Epoch, cluster.Servers = epoch.ID, slices.DeleteFunc(unique(cluster.Servers), func(s membership.Server) bool {
		return !etcd && !cluster.Joined() || !s.Address.IsValid() || s.Address.IsLoopback() || slices.Contains(cfg.Node.IPs, s.Address)
	})
	for i := range cluster.Servers {
		cluster.Servers[i].Etcd = true // the load balancer finds out which ones are voters
	}
	if etcd && cluster.Joined() {
		if err := datastore.MarkJoined(p); err != nil {
			return err
		}
	}
	return atomicfile.WriteJSON(p.ClusterFile, cluster)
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
