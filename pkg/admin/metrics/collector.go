package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/kelp-project/kelp/pkg/backup/save"
	"github.com/kelp-project/kelp/pkg/cluster/loadbalancer"
	"github.com/kelp-project/kelp/pkg/config/reload"
	"github.com/kelp-project/kelp/pkg/datastore/maintenance"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/counters"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/supervisor"
	"github.com/kelp-project/kelp/pkg/version"
)

// Sources provides the values of the metrics. A field that is nil does not apply to the role. The
// functions are called concurrently at each scrape and must return quickly.
type Sources struct {
	Snapshot      func() supervisor.Snapshot
	Starts        uint64
	Configuration func() reload.State
	Certificates  func() []pki.Status
	Requests      func() map[counters.Key]uint64
	Tokens        func() map[counters.Key]uint64
	Snapshots     func() save.Counts
	Volumes       func() []Volume
	Datastore     string // its type, empty on an agent
	Usage         func() maintenance.Usage
	Leads         func() bool
	Balancers     map[string]func() []loadbalancer.ServerStatus
	Tunnels       func() int

	Findings        func() []health.Problem // about this machine
	ClusterFindings func() []health.Problem // called only on the leader
}

// collector converts sources to metrics.
type collector struct{ Sources }

var _ prometheus.Collector = collector{}

// Describe implements prometheus.Collector.
func (c collector) Describe(descs chan<- *prometheus.Desc) {
	for _, m := range Table {
		descs <- m.desc
	}
}

// sink receives metrics.
type sink chan<- prometheus.Metric

func (s sink) put(m *Metric, value float64, labels ...string) {
	s <- prometheus.MustNewConstMetric(m.desc, m.kind, value, labels...) // panics on a wrong number of labels, which a test catches
}

// Collect implements prometheus.Collector.
func (c collector) Collect(metrics chan<- prometheus.Metric) {
	s := sink(metrics)
	s.put(buildInfo, 1, version.Version, version.KubernetesVersion)
	s.put(starts, float64(c.Starts))
	c.components(s)
	c.findings(s)
	c.configuration(s)
	if c.Certificates != nil {
		for _, st := range c.Certificates() {
			if !st.NotAfter.IsZero() {
				s.put(certificateExpiry, time.Until(st.NotAfter).Seconds(), st.Name, st.Signer)
			}
		}
	}
	counts(s, joinRequests, c.Requests)
	counts(s, tokenUses, c.Tokens)
	c.snapshots(s)
	c.volumes(s)
	c.datastore(s)
	c.connections(s)
}

func (c collector) components(s sink) {
	if c.Snapshot == nil {
		return
	}
	snap := c.Snapshot()
	s.put(started, seconds(snap.Started))
	if snap.ReadyAfter > 0 {
		s.put(readyAfter, snap.ReadyAfter)
	}
	for _, st := range snap.Components {
		s.put(componentReady, flag(st.OK()), st.Name)
		s.put(componentState, 1, st.Name, string(st.State))
		s.put(componentLosses, float64(st.ReadinessLosses), st.Name)
		if st.ReadyAfter > 0 {
			s.put(componentAfter, st.ReadyAfter, st.Name)
		}
	}
	for _, p := range snap.Problems {
		s.put(problem, 1, string(p.Code), p.Object, p.Component, string(p.Severity))
	}
}

func (c collector) configuration(s sink) {
	if c.Configuration == nil {
		return
	}
	state := c.Configuration()
	s.put(configurationValid, flag(state.Problem == ""))
	s.put(configurationRestart, float64(len(state.NeedsRestart)))
	s.put(configurationFailures, float64(len(state.Failed)))
}

func counts(s sink, m *Metric, get func() map[counters.Key]uint64) {
	if get == nil {
		return
	}
	for key, n := range get() {
		s.put(m, float64(n), key.Name, key.Result)
	}
}

func (c collector) snapshots(s sink) {
	if c.Snapshots == nil {
		return
	}
	x := c.Snapshots()
	at, age := 0.0, -1.0
	if !x.Newest.IsZero() {
		at, age = seconds(x.Newest), time.Since(x.Newest).Seconds()
	}
	s.put(snapshots, float64(x.Valid))
	s.put(snapshotTime, at)
	s.put(snapshotAge, age)
	s.put(snapshotSize, float64(x.Size))
	s.put(snapshotFailed, flag(x.Failing))
	s.put(snapshotsMade, float64(x.Saved))
	s.put(snapshotFailures, float64(x.Failed))
	s.put(snapshotDuration, x.Duration.Seconds())
}

func (c collector) datastore(s sink) {
	if c.Datastore != "" {
		s.put(datastoreInfo, 1, c.Datastore)
	}
	if c.Usage == nil {
		return
	}
	u := c.Usage()
	if u.Size == 0 {
		return // not measured yet
	}
	s.put(datastoreSize, float64(u.Size))
	s.put(datastoreAlarm, flag(u.Alarm))
	s.put(diskFree, float64(u.DiskFree))
	s.put(diskSize, float64(u.DiskSize))
	if u.InUse > 0 {
		s.put(datastoreInUse, float64(u.InUse))
		s.put(datastoreFragment, 1-min(1, float64(u.InUse)/float64(u.Size)))
	}
	if u.Quota > 0 {
		s.put(datastoreQuota, float64(u.Quota))
	}
	if u.Voters > 0 {
		s.put(etcdHasLeader, flag(u.HasLeader))
		s.put(etcdMembers, float64(u.Voters), "voter")
		s.put(etcdMembers, float64(u.Learners), "learner")
	}
}

func (c collector) connections(s sink) {
	if c.Leads != nil {
		s.put(leads, flag(c.Leads()))
	}
	if c.Tunnels != nil {
		s.put(tunnelConnections, float64(c.Tunnels()))
	}
	for name, states := range c.Balancers {
		for _, st := range states() {
			s.put(balancerHealthy, flag(st.Healthy), name, st.Server)
			s.put(balancerConns, float64(st.Connections), name, st.Server)
		}
	}
}

func flag(on bool) float64 {
	if on {
		return 1
	}
	return 0
}

func seconds(t time.Time) float64 { return float64(t.UnixMilli()) / 1000 }
