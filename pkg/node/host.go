package node

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/containerd/cgroups/v3"
	"github.com/containerd/containerd/v2/pkg/cap"
	"github.com/containerd/log"
	"sigs.k8s.io/knftables"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/node/containerd"
)

// Host contains the properties of the machine that the node's configuration depends on.
type Host struct {
	// SystemdCgroup is whether systemd manages the cgroups.
	SystemdCgroup bool
	// OOMScoreAdj is the process's own score if it lacks CAP_SYS_RESOURCE and cannot lower
	// scores, otherwise nil.
	OOMScoreAdj *int32
	// MaxOpenFiles is the limit of open files if it cannot be raised, otherwise 0.
	MaxOpenFiles int64
	// Runtimes are the installed OCI runtimes, without runc.
	Runtimes []containerd.Runtime
	// NFTables is whether nft works. Otherwise iptables is used.
	NFTables bool
	// ConntrackLimits and ConntrackTimeouts are whether kube-proxy can set these.
	ConntrackLimits   bool
	ConntrackTimeouts bool
}

// ErrNoPacketFilter is returned if Services cannot work on this host.
var ErrNoPacketFilter = errors.New("neither nft nor iptables works on this host: install nftables")

// InspectHost loads the kernel modules that the node needs, and inspects the machine.
func InspectHost(ctx context.Context, cfg config.Config) (Host, error) {
	loadModules(ctx, cfg.Network.Backend)
	h := Host{
		SystemdCgroup:     systemdCgroup(cgroups.Mode(), atomicfile.Exists("/run/systemd/system")),
		Runtimes:          containerd.Runtimes(exec.LookPath),
		ConntrackLimits:   writable("/proc/sys/net/netfilter/nf_conntrack_max") && writable("/sys/module/nf_conntrack/parameters/hashsize"),
		ConntrackTimeouts: writable("/proc/sys/net/netfilter/nf_conntrack_tcp_timeout_established"),
	}
	if !hasCapability("CAP_SYS_RESOURCE") {
		h.OOMScoreAdj, h.MaxOpenFiles = oomScoreAdj("/proc/self/oom_score_adj"), openFiles()
	}
	if _, err := knftables.New(knftables.IPv4Family, "kelp-probe"); err == nil {
		h.NFTables = true
	} else if _, missing := exec.LookPath("iptables"); missing != nil && cfg.KubeProxyEnabled() {
		return h, fmt.Errorf("%w (nft: %w; iptables: %w)", ErrNoPacketFilter, err, missing)
	}
	return h, nil
}

// modules returns the kernel modules that may not be built in. The component that needs a
// missing one reports it.
func modules(b config.NetworkBackend) []string {
	wanted := []string{"overlay", "nf_conntrack"}
	switch b {
	case config.BackendVXLAN:
		wanted = append(wanted, "vxlan")
	case config.BackendWireGuard:
		wanted = append(wanted, "wireguard")
	case config.BackendNone:
		wanted = append(wanted, "br_netfilter") // the user's CNI plugin may use a bridge
	}
	return wanted
}

func loadModules(ctx context.Context, b config.NetworkBackend) {
	args := append([]string{"-a", "-q"}, modules(b)...) // BusyBox has no long options
	if _, err := child.Output(ctx, "modprobe", args...); err != nil {
		log.G(ctx).WithError(err).Debug("failed to load some kernel modules")
	}
}

// systemdCgroup reports whether systemd must manage containers' cgroups: on cgroup v2 it owns
// the only hierarchy if it is PID 1.
func systemdCgroup(mode cgroups.CGMode, systemd bool) bool {
	return systemd && mode == cgroups.Unified
}

func hasCapability(name string) bool {
	have, err := cap.Current()
	return err == nil && slices.Contains(have, name)
}

// oomScoreAdj reads a process's score. It returns the kernel's default 0 if it cannot.
func oomScoreAdj(path string) *int32 {
	score := new(int32)
	if text, err := os.ReadFile(path); err == nil {
		if n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 32); err == nil {
			*score = int32(n)
		}
	}
	return score
}

// openFiles returns the hard limit of open files, or 0 if it is unknown.
func openFiles() int64 {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return 0
	}
	return int64(min(limit.Max, math.MaxInt64))
}

// writable reports whether a kernel setting can be changed.
func writable(path string) bool {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return false
	}
	return f.Close() == nil
}
