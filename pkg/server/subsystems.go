package server

import (
	"context"
	"net/http"
	"path/filepath"

	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp"
	"github.com/kelp-project/kelp/pkg/addons/manifests"
	"github.com/kelp-project/kelp/pkg/admin/history/recorder"
	"github.com/kelp-project/kelp/pkg/admin/metrics"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/backup/deletions"
	"github.com/kelp-project/kelp/pkg/backup/save"
	"github.com/kelp-project/kelp/pkg/cluster/election"
	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
	"github.com/kelp-project/kelp/pkg/cluster/join"
	"github.com/kelp-project/kelp/pkg/cluster/loadbalancer"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/rejoin"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/cluster/tunnel"
	"github.com/kelp-project/kelp/pkg/cluster/users"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/reload"
	"github.com/kelp-project/kelp/pkg/controlplane/apiserver"
	"github.com/kelp-project/kelp/pkg/controlplane/creations"
	"github.com/kelp-project/kelp/pkg/controlplane/denials"
	"github.com/kelp-project/kelp/pkg/controlplane/listener"
	"github.com/kelp-project/kelp/pkg/controlplane/secretsencryption"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/datastore/maintenance"
	"github.com/kelp-project/kelp/pkg/gateway/certificates"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/latest"
	"github.com/kelp-project/kelp/pkg/internal/nodecache"
	"github.com/kelp-project/kelp/pkg/internal/toggle"
	"github.com/kelp-project/kelp/pkg/node"
	"github.com/kelp-project/kelp/pkg/node/floating"
	"github.com/kelp-project/kelp/pkg/node/peers"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/process/clock"
	"github.com/kelp-project/kelp/pkg/supervisor"
	"github.com/kelp-project/kelp/pkg/upgrade/updates"
)

// options are the inputs of newSubsystems.
type options struct {
	config  config.Config
	node    *node.Node // nil if the agent is disabled
	source  reload.Source
	restart func() // restarts the process
	starts  uint64 // how often kelp has started, for metrics
	// snapshot returns the state of the components.
	snapshot func() supervisor.Snapshot
	onTrial  bool // whether kelp upgrade has started this version, and it is not confirmed yet
	// serversExpected is set if other servers may join or rejoin at any moment.
	serversExpected bool
	drill           *fencing.Drill // nil unless this machine holds one
}

// subsystems are the values from which the components are built.
type subsystems struct {
	options
	// configured is the configuration as the user has set it. In a drill, config lacks parts of it.
	configured config.Config
	kubeconfig string // kelp's own
	clock      *clock.Monitor
	pki        *pki.Engine

	datastore    *datastore.Datastore
	etcdBalancer *loadbalancer.Balancer // nil without embedded etcd
	maintenance  *maintenance.Manager
	documents    *state.Store
	snapshots    *save.Scheduler
	deletions    *deletions.Recorder
	backups      latest.Value[config.Config] // see backupConfig
	uploads      *toggle.Switch
	volumes      volumeBackups

	election   *election.Candidate
	nodes      *nodecache.Cache
	prober     *peers.Prober
	machines   *registry.Controller
	users      *users.Guard
	join       *join.Server
	tunnels    *tunnel.Hub
	images     *imagestore.Server
	announcer  *floating.Announcer
	encryption *secretsencryption.Controller
	packaged   *manifests.Packaged
	websites   *certificates.Controller
	sites      latest.Value[config.Gateway]
	alerts     alerting
	history    *recorder.Recorder
	planner    *updates.Planner

	scheduledSnapshots, clusterDNS, serviceLB, localStorage, gateway, gatewayAPI, helm, failover *toggle.Switch

	switches  []reload.Applier // of the switches above
	reloader  *reload.Reloader
	status    http.Handler // health checks and metrics
	listener  *listener.Server
	apiServer *apiserver.APIServer
	denials   denials.Counter
	creations creations.Counter
}

// newSubsystems only calls constructors: it starts nothing and changes no files.
func newSubsystems(opts options) (*subsystems, error) {
	configured := opts.config
	opts.config = opts.effective(configured)
	cfg, paths := opts.config, opts.config.Paths()
	s := &subsystems{
		options: opts, configured: configured, kubeconfig: pki.KubeconfigOf(paths, pki.Kelp), clock: clock.New(), pki: pki.New(cfg),
		datastore: datastore.NewServing(cfg),
	}
	s.scheduledSnapshots = s.newSwitch(names.SnapshotSchedule, "snapshots.disable", func(c config.Config) bool { return !c.Snapshots.Disable })
	s.clusterDNS = s.newSwitch(names.ClusterDNS, disable, func(c config.Config) bool { return !c.Disabled(coreDNS) })
	s.serviceLB = s.newSwitch(names.ServiceLB, disable, func(c config.Config) bool { return !c.Disabled(names.ServiceLB) })
	s.localStorage = s.newSwitch(names.LocalStorage, disable, func(c config.Config) bool { return !c.Disabled(names.LocalStorage) })
	s.helm = s.newSwitch(names.Helm, disable, func(c config.Config) bool { return !c.Disabled(names.Helm) })
	s.sites.Set(s.config.Gateway)
	s.gatewayAPI = s.newSwitch(names.GatewayAPI, disable, servesGatewayAPI)
	s.gateway = s.newSwitch(names.Gateway, disable, func(c config.Config) bool { return !c.Disabled(names.Gateway) })
	s.failover = s.newSwitch(names.Failover, failoverSetting, func(c config.Config) bool { return !c.Failover.Disable })
	var err error
	if s.etcdBalancer, err = newEtcdBalancer(s.datastore); err != nil {
		return nil, err
	}
	s.maintenance = maintenance.New(maintenance.Options{
		Connect: s.datastore.Client, LocalURL: s.datastore.LocalURL(), Dir: filepath.Dir(paths.Etcd), Etcd: datastore.Kind(cfg) == config.DatastoreEtcd,
		Room: s.datastore.Room(), Growth: s.datastore.Growth(),
	})
	s.documents = state.OpenAt(cfg, s.datastore)
	s.snapshots = save.NewScheduler(cfg, s.kubeconfig, opts.source.File)
	s.backups.Set(configured)
	s.uploads = toggle.New(hasBackupPlace(cfg))
	s.election = newElection(s)
	s.nodes = nodecache.New(s.connect)
	s.prober = newProber(s)
	s.machines = registry.NewController(cfg, s.documents)
	s.users = users.NewGuard(s.documents, s.pki, cfg.Node.Name)
	s.join = join.NewServer(join.Options{
		Config: cfg, PKI: s.pki, Documents: s.documents, Registry: s.machines, Nodes: s.nodes,
		AddServer: addServer(s.writingConfig, s.election, s.restart), Signed: recordRenewal(cfg, s.documents), Responds: s.responds,
		Displace: newEphemeral(s).Displace, InstallScript: kelp.InstallScript,
		Generation: func() (fencing.Generation, error) { return datastore.Generation(cfg) },
		Superseded: func(ctx context.Context, newer fencing.Known) error {
			return rejoin.StepBack(ctx, cfg, newer, s.restart)
		},
	})
	s.volumes = newVolumeBackups(s)
	s.deletions = newDeletions(s)
	if s.drill != nil {
		s.volumes.stores.WriteOnlyTo(cfg.SnapshotDir())
	}
	s.tunnels = tunnel.NewHub(s.tunnelOwner)
	s.images = imagestore.NewServer(cfg, s.documents, s.join)
	s.images.Backup = imageBackup(s)
	s.announcer = newAnnouncer(s)
	s.encryption = newEncryption(s)
	s.packaged = manifests.NewPackaged(cfg, s.kubeconfig)
	s.websites = certificates.New(s.kubeconfig, cfg.Gateway.ACME)
	sources := metricsSources(s)
	s.alerts = newAlerting(s, sources)
	s.history = newHistory(s)
	s.alerts.sender.History = s.history.View
	s.planner = newPlanner(s)
	s.reloader = newReloader(s)
	s.status = metrics.Endpoints(s.snapshot, sources)

	api, endpoints := latest.New[listener.API](), apiEndpoints(s)
	s.listener = newListener(s, api, endpoints)
	s.apiServer = newAPIServer(s, api, endpoints)
	return s, nil
}

// connect returns a client of the API server.
func (s *subsystems) connect() (kubernetes.Interface, error) { return kubeclient.New(s.kubeconfig) }

// newElection returns the leader election. Without other etcd members there is no need for a lease.
func newElection(s *subsystems) *election.Candidate {
	opts := election.Options{Identity: s.config.Node.Name, Connect: s.connect}
	if datastore.Kind(s.config) == config.DatastoreEtcd && !datastore.Joined(s.config) && !s.serversExpected {
		opts.SingleServer = func(ctx context.Context) (bool, error) {
			members, err := s.datastore.ClientURLs(ctx)
			return len(members) == 1, err
		}
	}
	return election.New(opts)
}
