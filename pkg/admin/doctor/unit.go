package doctor

import (
	"context"
	"slices"
	"strconv"

	"github.com/kelp-project/kelp/pkg/internal/initsystem"
	"github.com/kelp-project/kelp/pkg/process/lastexit"
)

// unitName returns the name of the systemd unit of a server or an agent.
func unitName(server bool) string {
	if server {
		return "kelp"
	}
	return "kelp-agent"
}

// observeUnit returns the systemd unit of this machine, and an empty one without systemd.
func observeUnit(ctx context.Context, server bool, exits string) Unit {
	last, previous := lastexit.Read(exits)
	var found []Unit
	for _, name := range []string{unitName(true), unitName(false)} {
		shown, err := initsystem.Show(ctx, name)
		if err != nil {
			return Unit{}
		}
		if shown.LoadState == "loaded" {
			found = append(found, newUnit(name, shown, last, previous))
		}
	}
	return chooseUnit(found, unitName(server))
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
		last, previous = lastexit.Run{}, last
	}
	return Unit{
		Name: name, Active: u.ActiveState, Enabled: u.UnitFileState == "enabled", Result: u.Result, Restarts: u.NRestarts, Status: u.StatusText,
		Disabled: u.UnitFileState == "disabled", Running: u.MainPID != "0", Exit: last.Problem, Before: previous.Problem,
	}
}

// checkBoot reports a running unit that would stay down after a reboot.
func checkBoot(e Evidence) []Finding {
	if e.Unit.Active != "active" || !e.Unit.Disabled {
		return nil
	}
	return []Finding{warning(subjectBoot, "kelp does not start after a reboot", "its systemd unit is disabled", "systemctl enable "+e.Unit.Name)}
}
