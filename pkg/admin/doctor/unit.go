package doctor

import (
	"context"
	"os/exec"
	"slices"
	"strings"
)

// unitName returns the name of the systemd unit of a server or an agent.
func unitName(server bool) string {
	if server {
		return "kelp"
	}
	return "kelp-agent"
}

// observeUnit returns the systemd unit of this machine, and an empty one without systemd.
func observeUnit(ctx context.Context, server bool) Unit {
	var found []Unit
	for _, name := range []string{unitName(true), unitName(false)} {
		out, err := exec.CommandContext(ctx, "systemctl", "show", name, "--property=LoadState,ActiveState,UnitFileState,Result,NRestarts,StatusText").Output()
		if err != nil {
			return Unit{}
		}
		if u, loaded := parseUnit(string(out)); loaded {
			u.Name = name
			found = append(found, u)
		}
	}
	u := chooseUnit(found, unitName(server))
	if u.Name != "" {
		log, _ := exec.CommandContext(ctx, "journalctl", "--unit="+u.Name, "--lines=1000", "--no-pager", "--output=cat").Output() // empty on an error
		u.Run, u.Before = parseLog(string(log))
	}
	return u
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

// parseUnit parses the output of systemctl show, which has lines like Key=value.
func parseUnit(text string) (u Unit, loaded bool) {
	values := map[string]string{}
	for line := range strings.Lines(text) {
		if key, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok {
			values[key] = value
		}
	}
	u = Unit{Active: values["ActiveState"], Enabled: values["UnitFileState"] == "enabled", Result: values["Result"], Restarts: values["NRestarts"], Status: values["StatusText"]}
	return u, values["LoadState"] == "loaded"
}
