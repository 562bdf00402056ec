package machine

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/prometheus/procfs"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/internal/initsystem"
	"github.com/kelp-project/kelp/pkg/internal/restartreport"
	"github.com/kelp-project/kelp/pkg/upgrade/installation"
)

// rebootFiles exist while installed updates need a reboot: on Debian and Ubuntu, and on SUSE.
var rebootFiles = []string{"/run/reboot-required", "/run/reboot-needed"}

// Local restarts the kelp of this process, or reboots its machine.
type Local struct {
	Config config.Config
	// Reexec restarts a kelp that is not a systemd service.
	Reexec func()
}

// NeedsReboot reports whether the operating system asks for a reboot.
func (Local) NeedsReboot() bool { return slices.ContainsFunc(rebootFiles, atomicfile.Exists) }

// Installation describes the binary.
func (l Local) Installation() restartreport.Installation {
	return installation.At(l.Config.Paths()).Describe()
}

// BootID returns a text that changes with each boot. A container can have the boot ID of its host,
// so the text also has the start time of process 1.
func (Local) BootID() (string, error) {
	first, err := procfs.NewProc(1)
	if err != nil {
		return "", fmt.Errorf("read boot ID: %w", err)
	}
	id, idErr := os.ReadFile("/proc/sys/kernel/random/boot_id")
	stat, statErr := first.Stat()
	if err := errors.Join(idErr, statErr); err != nil {
		return "", fmt.Errorf("read boot ID: %w", err)
	}
	return fmt.Sprintf("%s/%d", strings.TrimSpace(string(id)), stat.Starttime), nil
}

// CheckRestart returns an error if kelp might not start again.
func (l Local) CheckRestart() error { return checkSpaceToStart(l.Config) }

// CheckReboot returns an error if kelp cannot reboot this machine, or would not start afterwards.
func (l Local) CheckReboot(ctx context.Context) error {
	if err := l.CheckRestart(); err != nil {
		return err
	}
	_, err := findService(ctx).rebootCommand()
	return err
}

// Reboot asks the init system for an orderly reboot, and returns when it has accepted that.
func (l Local) Reboot(ctx context.Context) error {
	command, err := findService(ctx).rebootCommand()
	if err != nil {
		return err
	}
	return l.ifSafeToStop(func() error {
		// The shutdown can end ctx before the command returns.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), restartTimeout)
		defer cancel()
		_, err := child.Output(ctx, command[0], command[1:]...)
		return err
	})
}

// Restart restarts kelp. It returns before the process ends.
func (l Local) Restart(ctx context.Context) error {
	u := Upgrade{Running: Running{Unit: unitOf(ctx, os.Getpid())}, Restart: func(context.Context) error { l.Reexec(); return nil }}
	return l.ifSafeToStop(func() error { return u.Switch(ctx) })
}

// ifSafeToStop calls do, unless the disk is too full, or kelp upgrade runs on this machine: a restart
// would count as a failed start of the new version.
func (l Local) ifSafeToStop(do func() error) error {
	if err := l.CheckRestart(); err != nil {
		return err
	}
	u := Upgrade{Config: l.Config}
	unlock, err := u.lock()
	if err != nil {
		return err
	}
	defer unlock()
	if r, pending, err := u.store().Pending(); err != nil {
		return err
	} else if pending {
		return fmt.Errorf("the upgrade of this machine to kelp %s is not confirmed yet", r.To)
	}
	return do()
}

// service is how the init system runs this process.
type service struct {
	unit    string // of systemd
	openRC  string // the name of the service
	init    string // the name of process 1
	enabled bool   // it starts at boot
}

// findService finds a systemd unit only if this process is its main process. So that systemd is the
// one of this PID namespace, and never that of a container's host.
func findService(ctx context.Context) service {
	if unit := unitOf(ctx, os.Getpid()); unit != "" {
		state, _ := initsystem.Show(ctx, unit) // unknown counts as disabled
		return service{unit: unit, enabled: slices.Contains([]string{"enabled", "static", "generated", "indirect"}, state.UnitFileState)}
	}
	name := os.Getenv("RC_SVCNAME")
	if name == "" || !atomicfile.Exists("/run/openrc") {
		return service{}
	}
	init, _ := os.ReadFile("/proc/1/comm")                 // unknown is not openrc-init
	levels, _ := filepath.Glob("/etc/runlevels/*/" + name) // an invalid pattern matches nothing
	return service{openRC: name, init: strings.TrimSpace(string(init)), enabled: len(levels) > 0}
}

// rebootCommand returns the command that stops all services and reboots.
func (s service) rebootCommand() ([]string, error) {
	const disabled = "kelp would not start after a reboot: run "
	switch {
	case s.unit != "" && !s.enabled:
		return nil, errors.New(disabled + "systemctl enable " + s.unit)
	case s.unit != "":
		return []string{"systemctl", "reboot", "--no-block"}, nil
	case s.openRC == "":
		return nil, errors.New("kelp is not a service of systemd or OpenRC: drain and reboot this machine yourself")
	case !s.enabled:
		return nil, errors.New(disabled + "rc-update add " + s.openRC)
	case s.init == "openrc-init":
		return []string{"openrc-shutdown", "--reboot", "now"}, nil
	}
	return []string{"reboot"}, nil
}
