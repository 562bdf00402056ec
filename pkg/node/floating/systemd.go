package floating

import (
	"context"
	"os"
	"slices"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
)

// systemdTimeout limits the requests to systemd during a stop.
const systemdTimeout = 2 * time.Second

// stopsForGood reports whether systemd stops this process without starting it again, as it does at
// a shutdown. The signal is the same for a restart. Without systemd it returns false.
func stopsForGood(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, systemdTimeout)
	defer cancel()
	systemd, err := dbus.NewSystemdConnectionContext(ctx)
	if err != nil {
		return false
	}
	defer systemd.Close()
	unit, err := systemd.GetUnitNameByPID(ctx, uint32(os.Getpid()))
	if err != nil {
		return false
	}
	jobs, err := systemd.ListJobsContext(ctx)
	return err == nil && slices.ContainsFunc(jobs, func(j dbus.JobStatus) bool { return j.Unit == unit && j.JobType == "stop" })
}
