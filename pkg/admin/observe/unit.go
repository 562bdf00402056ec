package observe

import (
	"context"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/initsystem"
	"github.com/kelp-project/kelp/pkg/process/awaited"
	"github.com/kelp-project/kelp/pkg/process/lastexit"
	"github.com/kelp-project/kelp/pkg/process/localapi"
)

// UnitName returns the name of the systemd unit of a server or an agent.
func UnitName(server bool) string {
	if server {
		return "kelp"
	}
	return "kelp-agent"
}

// observeUnit returns the systemd unit of this machine, and an empty one without systemd.
func observeUnit(ctx context.Context, server bool, paths config.Paths) Unit {
	last, previous := lastexit.Read(paths.Exits)
	var found []Unit
	for _, name := range []string{UnitName(true), UnitName(false)} {
		shown, err := initsystem.Show(ctx, name)
		if err != nil {
			return Unit{}
		}
		if shown.LoadState == "loaded" {
			u := newUnit(name, shown, last, previous)
			pid, _ := strconv.Atoi(shown.MainPID) // 0 without a process
			u.AwaitedAddress = awaited.Reason(paths.RunDir, pid)
			found = append(found, u)
		}
	}
	return chooseUnit(found, UnitName(server))
}

// chooseUnit returns the unit of this machine. Packages install the units of both roles: it prefers
// one that is running or failed, then one that is enabled, then the one of the role.
func chooseUnit(found []Unit, role string) Unit {
	for _, matches := range []func(Unit) bool{
		func(u Unit) bool { return u.Active != "inactive" },
		func(u Unit) bool { return u.Enabled },
		func(u Unit) bool { return u.Name == role },
		func(Unit) bool { return true },
	} {
		if i := slices.IndexFunc(found, matches); i >= 0 {
			return found[i]
		}
	}
	return Unit{}
}

// newUnit combines what systemd shows with the runs that kelp has recorded.
func newUnit(name string, u initsystem.Unit, last, previous lastexit.Run) Unit {
	pid, _ := strconv.Atoi(u.ExecMainPID)
	if pid != 0 && pid != last.PID { // the last process has not begun a record
		previous = last
		last = lastexit.Run{}
	}
	return Unit{
		Name: name, Active: u.ActiveState, Enabled: u.UnitFileState == "enabled", Result: u.Result, Restarts: u.NRestarts,
		Disabled: u.UnitFileState == "disabled", Running: u.MainPID != "0", Exit: last.Problem, Before: previous.Problem,
	}
}

// UnitOf returns the name of the systemd unit of a node.
func UnitOf(e Evidence, node string) string {
	// The Node of a server gets its label only after the first start.
	knownServer := slices.ContainsFunc(e.Servers, func(c Connection) bool { return c.Node == node })
	hasLabel := slices.ContainsFunc(e.Cluster.Nodes, func(n corev1.Node) bool { return n.Name == node && objects.IsServer(&n) })
	return UnitName(knownServer || hasLabel)
}

// Hangs reports whether kelp is running but does not respond.
func Hangs(e Evidence) bool {
	return e.StatusErr != "" && e.StatusErr != localapi.ErrNotRunning.Error()
}

// RestartsItself reports whether kelp has closed its status socket, although systemd has not stopped it.
func RestartsItself(e Evidence) bool {
	return e.Status == nil && !Hangs(e) && e.Unit.Active == "active"
}

// KelpState describes a kelp process without a status.
func KelpState(e Evidence) string {
	if Hangs(e) {
		return "kelp is running but does not respond"
	}
	return "kelp is not running"
}
