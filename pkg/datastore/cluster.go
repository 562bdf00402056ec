package datastore

import (
	"net"
	"net/netip"
	"path/filepath"
	"strconv"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/etcd"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/pki"
)

// HasCluster reports whether this machine is a server of a cluster: it has data, or it has the
// cluster's keys and knows the servers that have the data. Only a machine without a cluster joins
// the one in its configuration.
func HasCluster(cfg config.Config) bool {
	p := cfg.Paths()
	if HasData(cfg) || atomicfile.Exists(p.ExternalFile) || atomicfile.Exists(p.Swap) {
		return true
	}
	c, _, err := membership.Read(p)
	return err == nil && len(c.Members()) > 0 && atomicfile.Exists(pki.CAFiles(p, pki.ServerCA).Key)
}

// Joined reports whether this server's etcd member joined an existing cluster. The server then
// reaches etcd through a load balancer, because its own member may have no data or vote yet.
func Joined(cfg config.Config) bool { return atomicfile.Exists(joinedMarker(cfg.Paths().Etcd)) }

// joinedMarker returns a file in the directory of an etcd member that joined an existing cluster.
// It is replaced together with the data.
func joinedMarker(dir string) string { return filepath.Join(dir, "joined") }

// members returns the etcd members that the load balancer starts with, as host:port, the local one
// first. It returns none if this server uses its own member directly.
func members(p config.Paths) []string {
	if !atomicfile.Exists(joinedMarker(p.Etcd)) {
		return nil
	}
	return knownMembers(p)
}

// knownMembers returns the local etcd member, and those of the other servers of this generation.
func knownMembers(p config.Paths) []string {
	found := []string{LocalMember}
	known, _, err := membership.Read(p)
	if err != nil {
		return found // loading the configuration reports the error
	}
	if current, err := fencing.Current(p); err != nil || current.ID != known.Epoch {
		return found
	}
	for _, s := range known.Members() {
		found = append(found, MemberAt(s.Address.String()))
	}
	return found
}

// LocalMember is the client address of this server's etcd member on this machine, host:port.
var LocalMember = MemberAt("127.0.0.1")

// MemberAt returns the client address of the etcd member on a host, host:port.
func MemberAt(host string) string {
	return net.JoinHostPort(host, strconv.Itoa(etcd.DefaultClientPort))
}

// MemberClient returns a client of another server's etcd member, whatever datastore this server has.
// The caller must close it.
func MemberClient(paths config.Paths, address netip.Addr) (*clientv3.Client, error) {
	files := pki.FilesOf(paths, pki.EtcdClient)
	return Endpoint{URLs: []string{"https://" + MemberAt(address.String())}, CAFile: files.CA, CertFile: files.Cert, KeyFile: files.Key}.Client()
}
