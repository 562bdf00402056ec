package observe

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/process/localapi"
)

const (
	// MachinesPath is where the local socket of a server has Machines.
	MachinesPath = "/machines/reports"
	// MachinesTimeout is how long that waits for each machine. A machine answers sooner even if one of its
	// own checks hangs.
	MachinesTimeout = 3 * time.Second
)

// Machine is a member of the cluster with its report, or with the reason why it gave none.
type Machine struct {
	Name   string `json:"name"`
	Server bool   `json:"server,omitempty"`
	Report Report `json:"report,omitzero"`
	Err    string `json:"error,omitempty"`
	// Unreachable is set for a server on whose API port nothing responds.
	Unreachable bool `json:"unreachable,omitempty"`
	// Joining is set for a machine that gave no report, and has had no time to start.
	Joining bool `json:"joining,omitempty"`
}

// Machines are the members of the cluster. Err says why the list may lack some.
type Machines struct {
	List []Machine `json:"list"`
	Err  string    `json:"error,omitempty"`
}

// Named returns the machine with a name.
func (ms Machines) Named(name string) (_ Machine, found bool) {
	i := slices.IndexFunc(ms.List, func(m Machine) bool { return m.Name == name })
	if i < 0 {
		return Machine{}, false
	}
	return ms.List[i], true
}

// Servers returns the machines that are servers.
func (ms Machines) Servers() []Machine {
	return slices.DeleteFunc(slices.Clone(ms.List), func(m Machine) bool { return !m.Server })
}

// AskMachines gets the reports of all machines from the server on this one, which has the tunnels to the
// agents. If that does not run, it asks only the other servers.
func AskMachines(ctx context.Context, cfg config.Config) (found Machines) {
	err := localapi.Call(ctx, cfg.Paths().StatusSocket, http.MethodGet, MachinesPath, 3*MachinesTimeout, nil, &found)
	if err == nil {
		return found
	}
	if errors.Is(err, localapi.ErrNotRunning) {
		found = AskServers(ctx, cfg.Paths(), MachinesTimeout)
	}
	found.Err = err.Error()
	return found
}

// AllMachines is like e.Machines, and adds to the report of this machine what only e.Status has. A command
// can have a newer one, and an agent has nothing else.
func (e Evidence) AllMachines() Machines {
	if e.Status == nil {
		return e.Machines
	}
	own := Machine{Name: e.Config.Node.Name, Server: e.Server, Report: ReportOf(e.Status.Snapshot, e.Now)}
	asked, _ := e.Machines.Named(own.Name)
	own.Report.Leads = asked.Report.Leads
	own.Report.BackupRisk = asked.Report.BackupRisk
	own.Report.HasBackupDir = asked.Report.HasBackupDir
	surveyed := slices.DeleteFunc(slices.Clone(asked.Report.Problems), func(p health.Problem) bool { return p.Component != "" })
	if e.Host != nil { // the command has checked the host more recently
		surveyed = slices.DeleteFunc(surveyed, func(p health.Problem) bool { return p.Code == issue.MachineProblem })
		surveyed = append(surveyed, e.HostProblems()...)
	}
	own.Report.Problems = slices.Concat(surveyed, own.Report.Problems)
	others := slices.DeleteFunc(slices.Clone(e.Machines.List), func(m Machine) bool { return m.Name == own.Name })
	return Machines{List: append(others, own), Err: e.Machines.Err}
}
