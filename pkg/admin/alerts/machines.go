package alerts

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// Path is where servers ask a machine for its report.
const Path = observe.ReportPath

// askTimeout is longer than that of commands, because a late leader causes a second sender.
const askTimeout = 5 * time.Second

// Machine reports the problems of this machine.
type Machine struct {
	Snapshot func() supervisor.Snapshot
	Findings func() []health.Problem
	Leads    func() bool // nil on an agent
	// Backups returns the settings of backups that are in effect. It is nil on an agent.
	Backups func() config.Config
	// Starts is how often kelp has started since the boot.
	Starts uint64
}

func (m Machine) report(ctx context.Context) observe.Report {
	state := m.Snapshot()
	r := observe.ReportOf(state, time.Now())
	r.Booting = observe.IsBooting(state, m.Starts, time.Now())
	r.Problems = slices.Concat(m.Findings(), r.Problems)
	r.Leads = m.Leads != nil && m.Leads()
	if m.Backups != nil { // a hanging disk delays only the first report, if that waits until the hang is known
		cfg := m.Backups()
		r.BackupRisk = store.RiskOf(context.WithoutCancel(ctx), cfg)
		r.RemoteBackupDir = store.RemoteDir(context.WithoutCancel(ctx), cfg)
		r.HasBackupDir = cfg.Snapshots.Dir != "" && !cfg.S3.Enabled()
	}
	return r
}

// ServeHTTP responds with the report.
func (m Machine) ServeHTTP(w http.ResponseWriter, r *http.Request) { respond(w, m.report(r.Context())) }

func respond(w http.ResponseWriter, value any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(value) // fails if the client has stopped waiting
}

// askServers returns all servers, with this one.
func (s *Sender) askServers(ctx context.Context, timeout time.Duration) observe.Machines {
	own := observe.Machine{Name: s.Config.Node.Name, Server: true, Report: s.Machine.report(ctx)}
	return observe.Machines{List: []observe.Machine{own}}.With(observe.AskServers(ctx, s.Config.Paths(), timeout))
}

// askAll returns all machines, for a command.
func (s *Sender) askAll(ctx context.Context) observe.Machines {
	var agents observe.Machines
	var asking sync.WaitGroup
	asking.Go(func() { agents = observe.AskAgents(ctx, s.Documents, s.Tunnels, observe.MachinesTimeout) })
	servers := s.askServers(ctx, observe.MachinesTimeout)
	asking.Wait()
	return servers.With(agents)
}
