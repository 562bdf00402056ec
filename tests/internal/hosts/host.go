package hosts

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// Spec describes a host.
type Spec struct {
	// Name is the host name. It is unique in the lab and has at most 12 characters, because it is
	// part of the name of a network interface.
	Name string
	// Bind lists files of the machine that are mounted read-only: machine path by host path.
	Bind map[string]string
	// BindWritable is like Bind, for directories to which the host may write.
	BindWritable map[string]string
	// NoRoute leaves the host without a default route.
	NoRoute bool
	// IPv4Only leaves the host without an IPv6 address.
	IPv4Only bool
	// LoopDisk puts all files of the host on a loop device, so that PowerCycle loses what was not synced.
	LoopDisk bool
	// Limits make the host a small machine, if they are set. They exclude LoopDisk.
	Limits *Limits
}

// Host is one booted host. Its methods are safe for concurrent use.
type Host struct {
	Spec
	// Address and Address6 are the host's addresses on the lab's network.
	Address, Address6 string

	lab     *Lab
	dir     string
	cgroups []string

	mu     sync.Mutex
	nspawn *exec.Cmd
	ended  chan struct{} // closed when nspawn has exited and will not restart
	leader int           // the host's PID 1 as the machine sees it
	boots  int
	stop   bool
	cut    bool // PowerCycle has killed it
}

// bootLimit limits the time of a boot, including the shutdown before it. Most boots take a second.
const bootLimit = 5 * time.Minute

// Boot creates a host and waits until systemd has started it.
func (l *Lab) Boot(ctx context.Context, spec Spec) (*Host, error) {
	if len(spec.Name) == 0 || len(spec.Name) > 12 {
		return nil, fmt.Errorf("host name %q: want 1 to 12 characters", spec.Name)
	}
	l.mu.Lock()
	for _, other := range l.hosts {
		if other.Name == spec.Name {
			l.mu.Unlock()
			return nil, fmt.Errorf("host %s exists already", spec.Name)
		}
	}
	// Addresses are not reused, because other hosts may have the old link address in their caches.
	l.booted++
	number := 9 + l.booted
	h := &Host{
		Spec: spec, lab: l, dir: filepath.Join(l.Dir, spec.Name), ended: make(chan struct{}),
		Address: fmt.Sprintf("10.88.0.%d", number), Address6: fmt.Sprintf("fd88::%d", number),
	}
	if spec.IPv4Only {
		h.Address6 = ""
	}
	l.hosts = append(l.hosts, h)
	l.mu.Unlock()

	err := h.boot(ctx)
	if err == nil && allHaveCrun() {
		err = h.InstallCrun(ctx)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("boot host %s: %w", spec.Name, err), h.Stop(ctx))
	}
	return h, nil
}

func (h *Host) boot(ctx context.Context) error {
	if err := h.prepareDisk(); err != nil {
		return err
	}
	if h.LoopDisk {
		if err := h.createLoopDisk(ctx); err != nil {
			return err
		}
	}
	if h.Limits != nil {
		if err := h.createSmallDisk(ctx); err != nil {
			return err
		}
	}
	var err error
	if h.cgroups, err = makeCgroups(h.lab.Name, h.Name); err != nil {
		return err
	}
	if err := os.WriteFile(h.script(), []byte(h.scriptText()), 0o755); err != nil {
		return fmt.Errorf("write executable of the host: %w", err)
	}
	log, err := os.Create(filepath.Join(h.dir, "console.log"))
	if err != nil {
		return fmt.Errorf("create console log: %w", err)
	}
	if err := h.startNspawn(log); err != nil {
		return errors.Join(err, log.Close())
	}
	go h.keepRunning(log)
	return h.AwaitBoot(ctx, 0)
}

// keepRunning restarts the host when it reboots: nspawn then exits with status 133. It returns when
// nspawn exits for another reason.
func (h *Host) keepRunning(log *os.File) {
	defer close(h.ended)
	defer func() { _ = log.Close() }()
	for {
		_ = h.nspawn.Wait() // ProcessState has the result
		h.mu.Lock()
		h.leader = 0
		again := (h.nspawn.ProcessState.ExitCode() == 133 || h.cut) && !h.stop
		h.cut = false
		if again {
			again = h.restartNspawn(log) == nil
		}
		h.mu.Unlock()
		if !again {
			return
		}
	}
}

// restartNspawn starts the host after a reboot. It removes the cgroups of pods first, as on a real
// machine: the kubelet would need minutes for that. The caller must hold h.mu.
func (h *Host) restartNspawn(log *os.File) error {
	ctx, cancel := context.WithTimeout(context.Background(), bootLimit)
	defer cancel()
	if err := removeCgroups(ctx, filepath.Join(h.lab.Name, h.Name)); err != nil {
		return err
	}
	if err := h.removePort(ctx); err != nil {
		return err
	}
	if err := h.awaitLoopRelease(ctx); err != nil {
		return err
	}
	if _, err := makeCgroups(h.lab.Name, h.Name); err != nil {
		return err
	}
	return h.startNspawn(log)
}

// removePort removes the network interface of the host. It can still exist when all processes are
// gone, because connections of the tests keep the network namespace: then other machines would get
// responses from the host's address.
func (h *Host) removePort(ctx context.Context) error {
	return until(ctx, func(ctx context.Context) error {
		if run(ctx, "ip", "-n", h.lab.Name, "link", "show", h.port()) != nil {
			return nil
		}
		_ = run(ctx, "ip", "-n", h.lab.Name, "link", "delete", h.port()) // fails if the kernel has just removed it
		return errors.New("the network interface of the host still exists")
	})
}

// Boots returns how many boots of the host have begun.
func (h *Host) Boots() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.boots
}

// AwaitBoot waits until a boot after the given one is complete. Call it after a program on the host
// has rebooted it: commands fail until then.
func (h *Host) AwaitBoot(ctx context.Context, after int) error {
	ctx, cancel := context.WithTimeout(ctx, bootLimit)
	defer cancel()
	err := until(ctx, func(ctx context.Context) error {
		select {
		case <-h.ended:
			cancel()
			return errors.New("nspawn has exited")
		default:
		}
		if err := h.findLeader(after); err != nil {
			return err
		}
		if err := h.showLimits(); err != nil {
			return err
		}
		state, err := h.Run(ctx, "systemctl", "is-system-running")
		if state = strings.TrimSpace(state); state == "running" || state == "degraded" {
			return nil
		}
		return fmt.Errorf("the state of systemd is %q: %w", state, err)
	})
	if err != nil {
		console, _ := os.ReadFile(filepath.Join(h.dir, "console.log"))
		return fmt.Errorf("wait for systemd: %w; console:\n%s", err, console)
	}
	return nil
}

func (h *Host) findLeader(after int) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.boots <= after {
		return fmt.Errorf("boot %d has not started", after+1)
	}
	if h.leader != 0 {
		return nil
	}
	pid := h.nspawn.Process.Pid
	children, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/children", pid, pid))
	if err != nil {
		return fmt.Errorf("find the host's PID 1: %w", err)
	}
	for _, child := range strings.Fields(string(children)) {
		status, err := os.ReadFile("/proc/" + child + "/status")
		if err == nil && strings.Contains(string(status), "\nNSpid:\t"+child+"\t1\n") {
			comm, _ := os.ReadFile("/proc/" + child + "/comm")
			if strings.TrimSpace(string(comm)) == "systemd" {
				h.leader, err = strconv.Atoi(child)
				return err
			}
		}
	}
	return fmt.Errorf("none of the child processes %q of nspawn is the host's PID 1", children)
}

// Reboot reboots the host with systemctl and waits until it has booted. Files in /run and /tmp are
// lost.
func (h *Host) Reboot(ctx context.Context) error {
	boots := h.Boots()
	if _, err := h.Run(ctx, "systemctl", "reboot", "--no-block"); err != nil {
		return err
	}
	return h.AwaitBoot(ctx, boots)
}

// PowerCycle kills all processes of the host and boots it again. Only a host with LoopDisk loses
// the writes that were still in memory.
func (h *Host) PowerCycle(ctx context.Context) error {
	if h.LoopDisk {
		if err := h.cutLoopDisk(ctx); err != nil {
			return fmt.Errorf("cut the power of the disk of host %s: %w", h.Name, err)
		}
	}
	h.mu.Lock()
	boots := h.boots
	h.cut = true
	err := h.nspawn.Process.Signal(unix.SIGKILL)
	h.mu.Unlock()
	if err != nil {
		return fmt.Errorf("cut the power of host %s: %w", h.Name, err)
	}
	return h.AwaitBoot(ctx, boots)
}

// Stop kills all processes of the host and removes it.
func (h *Host) Stop(ctx context.Context) error {
	h.mu.Lock()
	h.stop = true
	started := h.nspawn != nil
	if started {
		_ = h.nspawn.Process.Signal(unix.SIGKILL) // fails if it has exited
	}
	h.mu.Unlock()
	if started {
		select {
		case <-h.ended:
		case <-ctx.Done():
			return fmt.Errorf("wait until host %s has stopped: %w", h.Name, ctx.Err())
		}
	}
	h.lab.forget(h)
	if err := removeCgroups(ctx, filepath.Join(h.lab.Name, h.Name)); err != nil {
		return err
	}
	if err := h.removePort(ctx); err != nil {
		return err
	}
	if err := h.awaitLoopRelease(ctx); err != nil {
		return err
	}
	return run(ctx, "rm", "-rf", "--one-file-system", h.dir, h.script())
}

// port returns the name of the host's network interface on the bridge.
func (h *Host) port() string { return "vb-" + h.Name }
