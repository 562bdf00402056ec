package diskdeath

import (
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// Problem returns the problem that the last look has found, or nil.
func (w *Watch) Problem() error {
	switch {
	case w.State().Dead():
		return health.Problem{
			Code:   health.VolumeDiskDead,
			Object: w.Dir,
			Cause:  "the disk of the volumes in " + w.Dir + " is dead: " + w.causeOfDeath(),
			Remedy: "check the disk and its connection: dmesg --level=crit,err,warn | tail; repair it and reboot the node, or mount a new disk and run kelp volume restore for each claim",
		}
	case w.unmountedLooks > 0 && w.lacksVolumes && w.record.MountPoint != "":
		return health.Problem{
			Code:   health.VolumeDiskMissing,
			Object: w.Dir,
			Cause:  "the disk of the volumes in " + w.Dir + " is not mounted: its volumes get no backups or standby copies, and no container starts with them",
			Remedy: "mount " + printable.ShellWord(w.record.MountPoint) + "; if the disk is lost, run kelp volume restore for each claim",
		}
	}
	return nil
}

func (w *Watch) causeOfDeath() string {
	switch {
	case w.record.Vanished != "":
		return "its device " + w.record.Vanished + " has vanished"
	case w.layout.media.allVanished():
		return "its device " + w.layout.media.String() + " has vanished"
	}
	return "its writes keep failing after I/O errors"
}
