package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/containerd/log"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"google.golang.org/grpc"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/datastore/maintenance"
	"github.com/kelp-project/kelp/pkg/datastore/watchguard"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// stopGrace is how long pending requests may take after a stop. Writes take milliseconds, and
// watches never end.
const stopGrace = 200 * time.Millisecond

// Member is an etcd member in this process.
type Member struct{ in Inputs }

// New returns a member. Run opens it.
func New(in Inputs) *Member { return &Member{in: in} }

// URL returns the endpoint for clients on this machine.
func (m *Member) URL() string { return m.in.ClientURL() }

// Run serves until ctx ends. It returns ErrRemoved if the member was removed from the cluster, and
// an error if etcd stops by itself.
func (m *Member) Run(ctx context.Context) error {
	if m.in.JoinClient != nil && !Exists(m.in.Dir) {
		return m.joinAndRun(ctx)
	}
	return m.serve(ctx, m.in)
}

func (m *Member) serve(ctx context.Context, in Inputs) error {
	var removed atomic.Bool
	cfg, err := embedConfig(in, &logCore{ctx: ctx, dir: in.Dir, removed: &removed})
	if err != nil {
		return err
	}
	for _, dir := range []string{in.Dir, filepath.Dir(in.HTTPSocket)} {
		if err := atomicfile.MkdirAll(dir, 0o700); err != nil {
			return fmt.Errorf("create etcd directory: %w", err)
		}
	}
	servers := &grpcServers{}
	cfg.ServiceRegister = servers.add
	cfg.GRPCAdditionalServerOptions = append(cfg.GRPCAdditionalServerOptions,
		grpc.ChainUnaryInterceptor(recoverRemoved), grpc.ChainStreamInterceptor(watchguard.Intercept))
	kept := files{dir: in.Dir, snapshotCount: cfg.SnapshotCount}
	if in.Room != nil {
		prepareRoom(cfg, in)
	}
	etcd, err := embed.StartEtcd(cfg)
	if err != nil {
		return startError(in.Dir, err)
	}
	if in.Room == nil {
		defer servers.stop(etcd)
	} else {
		defer keepingNextSegment(in.Dir, func() { servers.stop(etcd) })
		kept.server = etcd.Server
		release := in.Room.Keep(in.Dir, kept)
		defer release()
	}
	log.G(ctx).WithField("path", in.Dir).Debug("etcd member started")
	ctx, cancel := context.WithCancel(ctx)
	var background sync.WaitGroup
	defer background.Wait()
	defer cancel()
	background.Go(func() { campaign(ctx, etcd.Server) })
	background.Go(func() { announceAddress(ctx, etcd.Server, in.PeerURL()) })
	background.Go(func() { maintenance.DefragmentLearner(ctx, etcd.Server) })

	select {
	case <-ctx.Done():
		return nil
	case err = <-etcd.Err():
		err = fmt.Errorf("serve etcd: %w", err)
	case <-etcd.Server.StopNotify():
		err = errors.New("etcd stopped unexpectedly")
	}
	if removed.Load() || isRemoved(etcd.Server) {
		return ErrRemoved
	}
	return err
}

// hints has the advice for errors of etcd. After a fault of the disk, the data may be intact.
var hints = map[health.Code]string{
	health.DatastoreDamaged: "if the data is damaged and the cluster has other servers, stop kelp, move this directory away and start kelp to rejoin them; " +
		"on a single server, run: kelp snapshot restore",
	health.DiskFull:     "the disk is full: free space and start kelp again; no data was lost",
	health.DiskReadOnly: "the file system is read-only: find out why with dmesg, mount it writable and start kelp again; no data was lost",
	health.DiskFailing:  "the disk reports errors: check dmesg, and replace the disk before you start kelp again",
}

// problemOf returns the problem for the text of an error that stops etcd.
func problemOf(text string) health.Problem {
	code := cmp.Or(health.DiskFault(text), health.DatastoreDamaged)
	return health.Problem{Code: code, Component: names.Datastore, Cause: names.Datastore + ": " + text, Remedy: hints[code]}
}

// startError adds advice to an error of etcd's start, unless it is a network error.
func startError(dir string, err error) error {
	var network *net.OpError
	if !Exists(dir) || errors.As(err, &network) {
		return fmt.Errorf("start etcd in %s: %w", dir, err)
	}
	problem := problemOf(err.Error())
	return problem.Code.Wrap(fmt.Errorf("start etcd in %s: %w; %s", dir, err, problem.Remedy))
}

// Exists reports whether a directory contains the data of a member that has been started.
func Exists(dir string) bool {
	return wal.Exist(filepath.Join(dir, "member", "wal"))
}

// grpcServers are the gRPC servers of an embedded etcd. Stopping them ends open watches, for which
// etcd would wait.
type grpcServers struct {
	mu      sync.Mutex
	servers []*grpc.Server
}

func (g *grpcServers) add(s *grpc.Server) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.servers = append(g.servers, s)
}

func (g *grpcServers) stop(etcd *embed.Etcd) {
	timer := time.AfterFunc(stopGrace, func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		for _, s := range g.servers {
			s.Stop()
		}
	})
	defer timer.Stop()
	select {
	case <-etcd.Server.ReadyNotify():
	default:
		// Close would wait forever for a member that never had a majority.
		etcd.Server.Stop()
	}
	etcd.Close()
}
