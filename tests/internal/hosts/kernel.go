package hosts

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
)

// modules are those that hosts use. The machine loads them, because the root file system of a host
// need not have the modules of the running kernel.
var modules = []string{"overlay", "loop", "btrfs", "bridge", "veth", "vxlan", "nf_conntrack", "nf_tables", "wireguard"}

// defaultIPv4 is a script that gives a network namespace the kernel's own defaults.
const defaultIPv4 = `for file in ip_forward conf/all/route_localnet; do echo 0 >/proc/sys/net/ipv4/$file; done
for file in /proc/sys/net/ipv4/conf/*/rp_filter; do echo 0 >$file; done`

// inotifyInstances is the limit for all hosts together, because they have the same user ID. The
// default, 128, is enough for one machine.
const inotifyInstances = 2048

func prepareKernel(ctx context.Context) error {
	// It fails for kernels without modules. What needs a missing one reports that.
	_ = run(ctx, "modprobe", append([]string{"-q", "-a"}, modules...)...)
	if err := raiseLimit("/proc/sys/fs/inotify/max_user_instances", inotifyInstances); err != nil {
		return fmt.Errorf("raise limit of inotify instances: %w", err)
	}
	return nil
}

// raiseLimit sets a limit of the kernel, unless it is higher already.
func raiseLimit(file string, want int) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	have, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		return err
	}
	if have >= want {
		return nil
	}
	return os.WriteFile(file, []byte(strconv.Itoa(want)), 0o644)
}
