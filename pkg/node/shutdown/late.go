package shutdown

import (
	"context"
	"sync/atomic"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/initsystem"
)

// missedLogind is whether the kubelet of this process has started without logind. It then never asks again.
var missedLogind atomic.Bool

// LogindCameLate reports whether logind runs now, although the kubelet has started without it.
func LogindCameLate(ctx context.Context) bool {
	if !missedLogind.Load() || !atomicfile.Exists("/run/systemd/seats") || !atomicfile.Exists("/run/dbus/system_bus_socket") {
		return false
	}
	unit, err := initsystem.Show(ctx, "systemd-logind")
	return err == nil && unit.ActiveState == "active"
}
