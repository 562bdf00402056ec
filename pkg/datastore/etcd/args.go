package etcd

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"

	"github.com/kelp-project/kelp/pkg/datastore/room"
	"github.com/kelp-project/kelp/pkg/internal/arguments"
)

// Inputs are the values that the arguments of an etcd member are computed from.
type Inputs struct {
	Name       string // the name of the node
	Dir        string // the data directory
	HTTPSocket string // the unix socket for metrics and health
	ClientPort uint16
	PeerPort   uint16
	// Address is where other servers reach this one. Without it the member only listens on
	// loopback.
	Address netip.Addr
	// Peers are the peer URLs of the existing members by name, for a member that joins them.
	Peers map[string]string
	// JoinClient returns a client of the cluster to join. It is nil for the first member.
	JoinClient func() (*clientv3.Client, error)
	// ForceNew removes all other members from the cluster at the start.
	ForceNew bool
	Server   TLS // for client connections
	Peer     TLS // for peer connections
	User     []string
	// ExposeMetrics opens MetricsPort wherever the member serves clients.
	ExposeMetrics bool
	// Room keeps room in Dir for a full disk. It can be nil.
	Room *room.Guard
}

// TLS are the files of a certificate, and of the CA that verifies the other side.
type TLS struct{ Cert, Key, CA string }

// The default ports of etcd.
const (
	DefaultClientPort = 2379
	DefaultPeerPort   = 2380
	MetricsPort       = 2381
)

// LoadBalancerPort is the loopback port where a server reaches the voters.
const LoadBalancerPort = 2383

// These are the defaults of etcd. All members of a cluster must have the same values.
const (
	heartbeatMillis = 100
	electionMillis  = 1000
)

// maxLearners is how many servers may join at the same time or stand by.
const maxLearners = 16

// quotaBytes is the database size at which etcd rejects writes: the recommended maximum, because
// the default of 2 GiB is easily reached.
const quotaBytes = 8 << 30

// ClientURL returns the URL for clients on this machine.
func (in Inputs) ClientURL() string { return address(loopback, in.ClientPort) }

// ClientURLs returns the URLs on which the member serves clients.
func (in Inputs) ClientURLs() []string {
	if in.Address.IsValid() {
		return []string{in.ClientURL(), address(in.Address, in.ClientPort)}
	}
	return []string{in.ClientURL()}
}

// advertised returns the URL for clients on other machines.
func (in Inputs) advertised() string { return in.ClientURLs()[len(in.ClientURLs())-1] }

// PeerURL returns the URL for other members.
func (in Inputs) PeerURL() string {
	if in.Address.IsValid() {
		return address(in.Address, in.PeerPort)
	}
	return address(loopback, in.PeerPort)
}

var loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})

func address(host netip.Addr, port uint16) string {
	return "https://" + netip.AddrPortFrom(host, port).String()
}

// initialCluster returns all members in the format of --initial-cluster.
func (in Inputs) initialCluster() string {
	members := []string{in.Name + "=" + in.PeerURL()}
	for name, url := range in.Peers {
		members = append(members, name+"="+url)
	}
	slices.Sort(members)
	return strings.Join(members, ",")
}

func (in Inputs) initialState() string {
	if len(in.Peers) > 0 {
		return embed.ClusterStateFlagExisting
	}
	return embed.ClusterStateFlagNew
}

// HTTPURL returns the URL for metrics and health.
func (in Inputs) HTTPURL() string { return "unix://" + in.HTTPSocket }

// metricsURLs returns the value of --listen-metrics-urls.
func (in Inputs) metricsURLs() string {
	urls := "http://" + netip.AddrPortFrom(loopback, MetricsPort).String()
	if in.Address.IsValid() {
		urls += ",http://" + netip.AddrPortFrom(in.Address, MetricsPort).String()
	}
	return urls
}

// Args returns the member's arguments without those of the user.
func Args(in Inputs) *arguments.Set {
	s := arguments.NewSet("etcd")
	const (
		fixed  = "it cannot be changed"
		listen = "etcd listens on loopback and on the first address of node.ips"
	)
	s.Owned("name", in.Name, "set node.name instead")
	s.Owned("data-dir", in.Dir, "set dataDir instead")
	s.Owned("listen-client-urls", strings.Join(in.ClientURLs(), ","), listen)
	s.Owned("advertise-client-urls", in.advertised(), listen)
	s.Owned("listen-peer-urls", in.PeerURL(), listen)
	s.Owned("initial-advertise-peer-urls", in.PeerURL(), listen)
	s.Owned("listen-client-http-urls", in.HTTPURL(), fixed)
	s.Owned("initial-cluster", in.initialCluster(), ownPeers)
	s.Owned("initial-cluster-state", in.initialState(), fixed)
	s.Owned("cert-file", in.Server.Cert, ownCerts)
	s.Owned("key-file", in.Server.Key, ownCerts)
	s.Owned("trusted-ca-file", in.Server.CA, ownCerts)
	s.Owned("client-cert-auth", "true", fixed)
	s.Owned("peer-cert-file", in.Peer.Cert, ownCerts)
	s.Owned("peer-key-file", in.Peer.Key, ownCerts)
	s.Owned("peer-trusted-ca-file", in.Peer.CA, ownCerts)
	s.Owned("peer-client-cert-auth", "true", fixed)
	s.Default("heartbeat-interval", strconv.Itoa(heartbeatMillis))
	s.Default("election-timeout", strconv.Itoa(electionMillis))
	s.Default("max-learners", strconv.Itoa(maxLearners))
	s.Default("quota-backend-bytes", strconv.Itoa(quotaBytes))
	s.Default("enable-grpc-gateway", "false")   // unused
	s.Default("auto-compaction-retention", "0") // the API server compacts
	s.Default("snapshot-count", strconv.Itoa(10000))
	if in.ExposeMetrics {
		s.Default("listen-metrics-urls", in.metricsURLs())
	}
	for name, advice := range rejectedFlags {
		s.Refused(name, advice)
	}
	for _, name := range renamedFlags {
		s.Removed("experimental-"+name, "etcd 3.7", "use "+name)
	}
	for name, gate := range featureGateFlags {
		s.Removed(name, "etcd 3.7", "use feature-gates="+gate+"=true")
	}
	s.Removed("enable-v2", "etcd 3.6", "Kubernetes does not need it")
	return s
}
