// Package initsystem asks systemd or OpenRC about services, and stops and restarts them.
package initsystem

import (
	"context"
	"strings"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/child"
)

// Unit has the properties of a systemd unit that kelp reads, as systemctl prints them.
type Unit struct {
	LoadState, ActiveState, UnitFileState  string
	MainPID, Result, NRestarts, StatusText string
	ExecMainPID                            string // unlike MainPID, it stays after the exit
}

// Show returns the properties of a systemd unit.
func Show(ctx context.Context, name string) (Unit, error) {
	out, err := child.Output(ctx, "systemctl", "show", name)
	values := map[string]string{}
	for line := range strings.Lines(out) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		values[key] = value
	}
	return Unit{
		LoadState: values["LoadState"], ActiveState: values["ActiveState"], UnitFileState: values["UnitFileState"],
		MainPID: values["MainPID"], Result: values["Result"], NRestarts: values["NRestarts"], StatusText: values["StatusText"],
		ExecMainPID: values["ExecMainPID"],
	}, err
}

// Restart asks systemd to restart a unit, and does not wait for that.
func Restart(ctx context.Context, name string) error {
	_, err := child.Output(ctx, "systemctl", "restart", "--no-block", name)
	return err
}

// Reload makes systemd read its units again. It does nothing on a machine without systemd.
func Reload(ctx context.Context) error {
	if !atomicfile.Exists("/run/systemd/system") {
		return nil
	}
	_, err := child.Output(ctx, "systemctl", "daemon-reload")
	return err
}

// Stop stops a service of systemd or OpenRC, if there is one with this name.
func Stop(ctx context.Context, name string) (err error) {
	unit, _ := Show(ctx, name) // empty without systemd
	switch {
	case unit.LoadState != "" && unit.LoadState != "not-found":
		_, err = child.Output(ctx, "systemctl", "stop", name)
	case atomicfile.Exists("/run/openrc") && atomicfile.Exists("/etc/init.d/"+name):
		_, err = child.Output(ctx, "rc-service", name, "stop")
	}
	return err
}
