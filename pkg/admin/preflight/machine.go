package preflight

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/host/inotify"
	"github.com/kelp-project/kelp/pkg/internal/memory"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// Machine describes the resources and the clock of the machine. A number is 0 if it is unknown.
type Machine struct {
	CPUs      int
	Memory    uint64 // bytes
	Swap      uint64 // bytes
	Instances uint64 // maximum of inotify instances per user
	Watches   uint64 // maximum of inotify watches per user
	WillRaise bool   // the next start raises low inotify limits
	Synced    bool   // the clock is synchronized
	ClockErr  error
}

func observeMachine(proc string) Machine {
	m := Machine{CPUs: runtime.NumCPU(), Instances: number(proc, "sys/fs/inotify/max_user_instances"), Watches: number(proc, "sys/fs/inotify/max_user_watches")}
	if files, err := procfs.NewFS(proc); err == nil {
		info, _ := files.Meminfo() // 0 on an error
		m.Memory, m.Swap = ptr.Deref(info.MemTotalBytes, 0), ptr.Deref(info.SwapTotalBytes, 0)
		m.Memory = min(m.Memory, memory.OfNode(os.DirFS(filepath.Dir(proc)), "/"))
	}
	var t unix.Timex // without a mode, Adjtimex only reads
	state, err := unix.Adjtimex(&t)
	m.Synced, m.ClockErr = state != unix.TIME_ERROR && t.Status&unix.STA_UNSYNC == 0, err
	return m
}

// readText returns the trimmed content of a file, or "" if it cannot be read.
func readText(path ...string) string {
	text, _ := os.ReadFile(filepath.Join(path...))
	return strings.TrimSpace(string(text))
}

// number returns a kernel setting.
func number(proc, name string) uint64 {
	n, _ := strconv.ParseUint(readText(proc, name), 10, 64)
	return n
}

// minMemory is the recommended memory in bytes. On a server, it is enough for a small site.
const minMemory = 512 << 20

func checkMachine(m Machine, role Role) []Finding {
	found := append(checkMemory(m, role), checkSwap(m)...)
	return append(append(found, checkInotify(m)...), checkClock(m)...)
}

func checkMemory(m Machine, role Role) []Finding {
	const check = "memory and cpus"
	text := fmt.Sprintf("%s of memory, %d CPUs", printable.Size(m.Memory), m.CPUs)
	// The kernel reserves some memory.
	if m.Memory != 0 && m.Memory < minMemory*9/10 {
		return []Finding{warning(check, fmt.Sprintf("%s; kelp %s should have at least %s", text, role, printable.Size(minMemory)), "add memory, or disable components with --disable")}
	}
	return []Finding{good(check, text)}
}

func checkSwap(m Machine) []Finding {
	const check = "swap"
	if m.Swap == 0 {
		return []Finding{good(check, "no swap")}
	}
	return []Finding{good(check, fmt.Sprintf("%s of swap, which pods do not use", printable.Size(m.Swap)))}
}

func checkInotify(m Machine) []Finding {
	const check = "inotify"
	var short []string
	if m.Instances != 0 && m.Instances < inotify.MinInstances {
		short = append(short, fmt.Sprintf("fs.inotify.max_user_instances=%d", inotify.MinInstances*2))
	}
	if m.Watches != 0 && m.Watches < inotify.MinWatches {
		short = append(short, fmt.Sprintf("fs.inotify.max_user_watches=%d", inotify.MinWatches*2))
	}
	text := fmt.Sprintf("limits per user: %d instances, %d watches", m.Instances, m.Watches)
	if len(short) > 0 && m.WillRaise {
		return []Finding{good(check, text+"; kelp will raise them")}
	}
	if len(short) > 0 {
		return []Finding{warning(check, text+"; pods that watch files may fail with \"too many open files\"", "sysctl -w "+strings.Join(short, " ")+", and add the settings to /etc/sysctl.d/90-kelp.conf")}
	}
	return []Finding{good(check, text)}
}

func checkClock(m Machine) []Finding {
	const check = "time"
	switch {
	case m.ClockErr != nil:
		return nil // not permitted in some containers
	case !m.Synced:
		return []Finding{warning(check, "no time synchronization is running; clock skew breaks TLS and tokens", "install chrony or systemd-timesyncd, unless the hypervisor sets the clock")}
	}
	return []Finding{good(check, "the clock is synchronized")}
}

// Security describes the security modules of the kernel.
type Security struct {
	SELinux  bool // enforcing
	AppArmor bool // enabled
	Parser   bool // apparmor_parser is installed
}

func observeSecurity(root string) Security {
	exists := func(path string) bool {
		_, err := os.Stat(filepath.Join(root, path))
		return !errors.Is(err, fs.ErrNotExist)
	}
	return Security{
		SELinux:  readText(root, "sys/fs/selinux/enforce") == "1",
		AppArmor: readText(root, "sys/module/apparmor/parameters/enabled") == "Y",
		Parser:   exists("sbin/apparmor_parser") || exists("usr/sbin/apparmor_parser"),
	}
}

func checkSecurity(s Security) []Finding {
	const check = "security modules"
	switch {
	case s.SELinux:
		return []Finding{warning(check, "SELinux is enforcing, but kelp does not label containers: it does not confine pods, and seLinuxOptions have no effect",
			"restrict pods with Pod Security Admission and seccomp; kelp is not tested with SELinux")}
	case s.AppArmor && !s.Parser:
		return []Finding{warning(check, "AppArmor is enabled, but apparmor_parser is missing: containers run without a profile", "install the package apparmor")}
	case s.AppArmor:
		return []Finding{good(check, "AppArmor is enabled, and containers get the default profile")}
	}
	return []Finding{good(check, "neither SELinux nor AppArmor is active")}
}
