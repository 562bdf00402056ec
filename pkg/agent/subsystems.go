package agent

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/kelp-project/kelp/pkg/addons/servicelb"
	"github.com/kelp-project/kelp/pkg/admin/alerts"
	"github.com/kelp-project/kelp/pkg/admin/checks/nodes"
	"github.com/kelp-project/kelp/pkg/admin/metrics"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/cluster/join"
	"github.com/kelp-project/kelp/pkg/cluster/loadbalancer"
	"github.com/kelp-project/kelp/pkg/cluster/tunnel"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/reload"
	"github.com/kelp-project/kelp/pkg/host/disks"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/node"
	"github.com/kelp-project/kelp/pkg/node/networkpolicy/rejections"
	"github.com/kelp-project/kelp/pkg/node/podfiles"
	"github.com/kelp-project/kelp/pkg/node/podlogs"
	"github.com/kelp-project/kelp/pkg/node/podsockets"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/process"
	"github.com/kelp-project/kelp/pkg/supervisor"
	volumenode "github.com/kelp-project/kelp/pkg/volumes/node"
	"github.com/kelp-project/kelp/pkg/volumes/provision"
)

// apiAddress is the address of the load balancer, where the components of this node reach the API.
var apiAddress = net.JoinHostPort("127.0.0.1", strconv.Itoa(config.LoadBalancerPort))

// options are the inputs of newSubsystems.
type options struct {
	config  config.Config
	node    *node.Node
	member  *join.Member
	servers []string // the known API servers, host:port
	source  reload.Source
	restart func() // restarts the process
	starts  uint64 // how often kelp has started, for metrics
	// snapshot returns the state of the components.
	snapshot func() supervisor.Snapshot
}

// subsystems are the values from which the components are built.
type subsystems struct {
	options
	balancer *loadbalancer.Balancer
	tunnels  *tunnel.Agent
	volumes  *volumenode.Worker
	meter    *disks.Meter
	trash    *volumenode.Sweeper
	reloader *reload.Reloader
	status   http.Handler // health checks and metrics
}

// newSubsystems only calls constructors: it starts nothing and changes no files.
func newSubsystems(opts options) (*subsystems, error) {
	cfg := opts.config
	s := &subsystems{options: opts}
	var err error
	if s.balancer, err = loadbalancer.New(loadbalancer.Options{
		Address: apiAddress, Servers: opts.servers, Fallback: opts.member.ConfiguredServers(), Check: s.checkServer, Exclude: fencing.ErrOutdated,
	}); err != nil {
		return nil, err
	}
	s.trash = volumenode.NewSweeper(cfg)
	trash := reload.Applier{Name: names.VolumeTrash, Settings: []string{volumenode.KeepSetting}, Apply: s.trash.Apply}
	s.reloader = reload.New(reload.Options{
		Source: opts.source, Running: cfg, WatchFiles: []string{cfg.Paths().ClusterFile}, Appliers: append(node.Appliers(opts.node), trash),
		Check: func(ctx context.Context, desired config.Config) error { return Check(ctx, desired, cfg) }, Restart: opts.restart,
		Invalid: process.NotifyInvalid,
	})
	handler := http.NewServeMux()
	s.tunnels = &tunnel.Agent{Servers: s.balancer.Usable, Addresses: cfg.Node.IPs, TLS: opts.member.TLS, Allow: isLocal(cfg), Handler: handler}
	sources := metricsSources(s)
	sources.Findings = nodes.MachineSurvey(s.currentConfig, s.snapshot, sources.Certificates)
	s.status = metrics.Endpoints(s.snapshot, sources)
	handler.Handle(alerts.Path, alerts.Machine{Snapshot: s.snapshot, Starts: s.starts, Findings: sources.Findings})
	s.meter = disks.NewMeter(s.currentConfig)
	handler.Handle(disks.MeterPath, s.meter)
	handler.Handle("/", s.status)
	handler.Handle(provision.NodePath, provision.NewVolumes(cfg.Paths().LocalStorage))
	s.volumes = volumenode.NewWorker(volumenode.MachineOf(cfg), nil)
	handler.Handle(volumenode.Path, s.volumes)
	handler.HandleFunc(rejections.NodePath, rejections.Serve)
	handler.Handle(podfiles.NodePath, podfiles.NewHandler(cfg))
	handler.Handle(podlogs.NodePath, opts.node.KeptLogs())
	handler.HandleFunc(servicelb.NodePath, servicelb.Listeners)
	handler.Handle(podsockets.NodePath, &podsockets.Handler{Runtime: cfg.Paths().ContainerdSocket})
	return s, nil
}

// metricsSources returns where the metrics of an agent come from.
func metricsSources(s *subsystems) metrics.Sources {
	table := pki.NodeTable(s.config)
	return metrics.Sources{
		Starts: s.starts, Configuration: s.reloader.State, Tunnels: s.tunnels.Connections,
		Balancers: map[string]func() []loadbalancer.ServerStatus{"api": s.balancer.Status},
		Certificates: metrics.Cached(time.Minute, func() ([]pki.Status, error) {
			found, err := pki.Read(table)
			return pki.Statuses(table, found, time.Now()), err
		}),
	}
}

// isLocal returns a function that reports whether an address belongs to this node or may belong to
// a pod. Servers may connect only to these addresses.
func isLocal(cfg config.Config) func(netip.Addr) bool {
	return func(a netip.Addr) bool {
		return slices.Contains(cfg.Node.IPs, a) || slices.ContainsFunc(cfg.Network.ClusterCIDRs, func(r netip.Prefix) bool { return r.Contains(a) })
	}
}

// currentConfig serves components that follow the snapshot directory of a server. An agent has none.
func (s *subsystems) currentConfig() config.Config { return s.config }
