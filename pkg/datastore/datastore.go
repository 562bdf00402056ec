package datastore

import (
	"context"
	"fmt"
	"net/netip"
	"path/filepath"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/etcd"
	"github.com/kelp-project/kelp/pkg/datastore/growth"
	"github.com/kelp-project/kelp/pkg/datastore/kine"
	"github.com/kelp-project/kelp/pkg/datastore/room"
	"github.com/kelp-project/kelp/pkg/pki"
)

// Endpoint is the address of the datastore and the client certificate for it. The files are empty
// for a unix socket, which is protected by its mode.
type Endpoint struct {
	URLs     []string
	CAFile   string
	CertFile string
	KeyFile  string
}

// backend is a datastore implementation.
type backend interface {
	Run(ctx context.Context) error
}

// Datastore is the datastore of this server, of the configured kind.
type Datastore struct {
	name     string
	members  []string // etcd members behind the load balancer, host:port
	backend  backend
	endpoint Endpoint
	room     room.Guard
	growth   growth.Meter

	mu     sync.Mutex
	client *clientv3.Client // created by the first call of Ready
}

// New returns the datastore of a configuration. Run opens it.
func New(cfg config.Config) *Datastore { return NewAt(cfg, cfg.Paths()) }

// NewAt is like New, with other paths than those of the configuration.
func NewAt(cfg config.Config, paths config.Paths) *Datastore {
	switch Kind(cfg) {
	case config.DatastoreSQLite:
		return newSQLite(paths)
	case config.DatastoreExternal:
		return newExternal(cfg.Datastore, paths)
	}
	return newEtcd(EtcdInputs(cfg, paths), paths, members(paths)...)
}

// NewServing returns the datastore for the server itself, which runs the load balancer. Its first etcd
// member is behind that, too: other members can join while it runs, and serve if it is cut off.
func NewServing(cfg config.Config) *Datastore {
	d := New(cfg)
	if d.name != "etcd" || d.LoadBalanced() {
		return d
	}
	d.members = knownMembers(cfg.Paths())
	d.endpoint.URLs = []string{balancerURL}
	return d
}

// balancerURL is that of the load balancer between a server and the etcd members.
var balancerURL = fmt.Sprintf("https://127.0.0.1:%d", etcd.LoadBalancerPort)

// newExternal returns a client of an external etcd, or kine in front of an external SQL database.
func newExternal(d config.Datastore, paths config.Paths) *Datastore {
	if d.ExternalEtcd() {
		return &Datastore{name: "external etcd", backend: externalBackend{}, endpoint: Endpoint{URLs: d.EtcdURLs(), CAFile: d.CAFile, CertFile: d.CertFile, KeyFile: d.KeyFile}}
	}
	store := kine.New(kine.Options{Remote: &kine.Remote{Endpoint: d.Endpoint, CAFile: d.CAFile, CertFile: d.CertFile, KeyFile: d.KeyFile}, Socket: paths.KineSocket})
	return &Datastore{name: "external", backend: store, endpoint: Endpoint{URLs: []string{store.URL()}}}
}

// externalBackend is a datastore that is run by others.
type externalBackend struct{}

// Run waits until ctx ends.
func (externalBackend) Run(ctx context.Context) error {
	<-ctx.Done()
	return nil
}

func newSQLite(paths config.Paths) *Datastore {
	d := &Datastore{name: "sqlite"}
	store := kine.New(kine.Options{File: paths.SQLiteFile, Socket: paths.KineSocket, Room: d.guard()})
	d.backend = store
	d.endpoint.URLs = []string{store.URL()}
	return d
}

// guard returns the guard for the writes to a database on this machine, which also measures its growth.
func (d *Datastore) guard() *room.Guard {
	d.room.Written = func(w room.Write) { d.growth.Add(w.Key, w.Size, time.Now()) }
	return &d.room
}

// Room returns the guard that knows which writes this server's database accepts.
func (d *Datastore) Room() *room.Guard { return &d.room }

// Growth returns the recent writes to this server's database.
func (d *Datastore) Growth() *growth.Meter { return &d.growth }

func newEtcd(in etcd.Inputs, paths config.Paths, members ...string) *Datastore {
	client := pki.FilesOf(paths, pki.EtcdClient)
	d := &Datastore{name: "etcd", members: members, endpoint: Endpoint{CAFile: client.CA, CertFile: client.Cert, KeyFile: client.Key}}
	if d.LoadBalanced() {
		d.endpoint.URLs = []string{balancerURL}
		in.JoinClient = func() (*clientv3.Client, error) { return d.Client() }
	}
	in.Room = d.guard()
	member := etcd.New(in)
	if !d.LoadBalanced() {
		d.endpoint.URLs = []string{member.URL()}
	}
	d.backend = member
	return d
}

// EtcdInputs returns the inputs of the etcd member of a configuration.
func EtcdInputs(cfg config.Config, paths config.Paths) etcd.Inputs {
	server, peer := pki.FilesOf(paths, pki.EtcdServer), pki.FilesOf(paths, pki.EtcdPeer)
	var address netip.Addr
	if len(cfg.Node.IPs) > 0 {
		address = cfg.Node.IPs[0]
	}
	return etcd.Inputs{
		Name:       cfg.Node.Name,
		Address:    address,
		Dir:        paths.Etcd,
		HTTPSocket: filepath.Join(paths.RunDir, "etcd-http.sock"),
		ClientPort: etcd.DefaultClientPort,
		PeerPort:   etcd.DefaultPeerPort,
		Server:     etcd.TLS{Cert: server.Cert, Key: server.Key, CA: server.CA},
		Peer:       etcd.TLS{Cert: peer.Cert, Key: peer.Key, CA: peer.CA},
		User:       cfg.Args.Etcd,

		ExposeMetrics: cfg.Datastore.ExposeMetrics,
	}
}

// Name returns sqlite, etcd, external or external etcd.
func (d *Datastore) Name() string { return d.name }

// Endpoint returns how to connect to the datastore. It is known before Run.
func (d *Datastore) Endpoint() Endpoint { return d.endpoint }

// LocalURL returns the URL of this server's own database: SQLite, or its etcd member.
func (d *Datastore) LocalURL() string {
	if d.LoadBalanced() {
		return fmt.Sprintf("https://127.0.0.1:%d", etcd.DefaultClientPort)
	}
	return d.endpoint.URLs[0]
}

// LoadBalanced reports whether requests to etcd go through a load balancer, because this server's own
// member may not be able to serve them.
func (d *Datastore) LoadBalanced() bool { return len(d.members) > 0 }

// Members returns the etcd members that the load balancer starts with, as host:port.
func (d *Datastore) Members() []string { return d.members }

// Client returns a new client of the datastore, or of the etcd member at urls. The caller must
// close it.
func (d *Datastore) Client(urls ...string) (*clientv3.Client, error) {
	e := d.endpoint
	if len(urls) > 0 {
		e.URLs = urls
	}
	return e.Client()
}

// ClientURLs returns the client URLs of all etcd members.
func (d *Datastore) ClientURLs(ctx context.Context) ([]string, error) {
	client, err := d.readyClient()
	if err != nil {
		return nil, err
	}
	list, err := client.MemberList(ctx)
	if err != nil {
		return nil, fmt.Errorf("list etcd members: %w", err)
	}
	var urls []string
	for _, m := range list.Members {
		urls = append(urls, m.ClientURLs...)
	}
	return urls, nil
}

// Empty reports whether the datastore has neither cluster state nor Kubernetes objects.
func (d *Datastore) Empty(ctx context.Context) (bool, error) {
	client, err := d.readyClient()
	if err != nil {
		return false, err
	}
	for _, prefix := range []string{"/kelp/", "/registry/namespaces/"} {
		res, err := client.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithLimit(1))
		if err != nil {
			return false, fmt.Errorf("read from datastore: %w", err)
		}
		if len(res.Kvs) > 0 {
			return false, nil
		}
	}
	return true, nil
}

// Run opens the datastore and serves it until ctx ends.
func (d *Datastore) Run(ctx context.Context) error {
	defer d.closeClient()
	if err := d.backend.Run(ctx); err != nil {
		return fmt.Errorf("run %s datastore: %w", d.name, err)
	}
	return nil
}

// Ready returns nil if the datastore answers a linearizable read. It is safe for concurrent use.
func (d *Datastore) Ready(ctx context.Context) error {
	client, err := d.readyClient()
	if err != nil {
		return err
	}
	return Probe(ctx, client)
}

func (d *Datastore) readyClient() (*clientv3.Client, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.client != nil {
		return d.client, nil
	}
	client, err := d.endpoint.Client()
	if err != nil {
		return nil, err
	}
	d.client = client
	return client, nil
}

func (d *Datastore) closeClient() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.client != nil {
		_ = d.client.Close() // only used for reads
		d.client = nil
	}
}
