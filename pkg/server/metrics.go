package server

import (
	"time"

	"github.com/kelp-project/kelp/pkg/admin/checks/nodes"
	"github.com/kelp-project/kelp/pkg/admin/metrics"
	"github.com/kelp-project/kelp/pkg/cluster/loadbalancer"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/reload"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/pki"
)

// metricsSources returns where the metrics of a server come from.
func metricsSources(s *subsystems) metrics.Sources {
	kind := datastore.Kind(s.config)
	sources := metrics.Sources{
		Starts: s.starts, Configuration: func() reload.State { return s.reloader.State() }, Requests: s.join.Requests, Tokens: s.join.Tokens,
		Datastore: string(kind), Snapshots: s.snapshots.Counts,
		Volumes: volumeMetrics(s),
		Tunnels: func() int { return len(s.tunnels.Nodes()) },
		Leads:   func() bool { return kind == config.DatastoreSQLite || s.election.IsLeader() },
		// The certificates are two dozen files.
		Certificates: metrics.Cached(time.Minute, func() ([]pki.Status, error) { return pki.List(s.config) }),
	}
	sources.Findings = nodes.MachineSurvey(s.writingConfig, s.snapshot, sources.Certificates)
	sources.ClusterFindings = metrics.ClusterFindings(s.writingConfig)
	if kind != config.DatastoreExternal {
		sources.Usage = s.maintenance.Usage
	}
	if s.etcdBalancer != nil {
		sources.Balancers = map[string]func() []loadbalancer.ServerStatus{"etcd": s.etcdBalancer.Status}
	}
	return sources
}
