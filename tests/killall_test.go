//go:build e2e

package tests

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kelp-project/kelp/tests/hosts"
)

// listRuntimeState lists everything in the running system that kelp could leave on a host.
const listRuntimeState = `
cut -d' ' -f2,3 /proc/self/mounts | sort
ip -o link | awk '{sub(/@.*/, "", $2); print $2}' | sort
nft list ruleset | grep -E '^table' | sort
find /sys/fs/cgroup -type d \( -name 'kube*' -o -name 'cri-*' \) -prune | sort
ps -eo state=,comm= | awk '$1 != "Z" {print $2}' | grep -vE '^(ps|sort|sh|grep|awk|cut|find|systemd.*|\(sd-.*|dbus-daemon|kworker.*)$' | sort
ip rule | sort
ip netns | sort
`

// otherRuntime creates resources of another container runtime that look like those of kelp, and a
// kelp in a container.
const otherRuntime = `
mkdir -p /opt/nested
cp /bin/sh /opt/nested/containerd-shim-runc-v2
systemd-run -q --unit=nested unshare --pid --fork /opt/nested/containerd-shim-runc-v2 -c 'sleep 1000000; exit' /run/kelp/containerd/containerd.sock
mkdir -p /run/containerd/io.containerd.runtime.v2.task/moby/other/rootfs
mount -t tmpfs other /run/containerd/io.containerd.runtime.v2.task/moby/other/rootfs
cp /bin/sleep /usr/local/bin/containerd-shim-runc-v2
systemd-run -q --unit=other /usr/local/bin/containerd-shim-runc-v2 1000000
ip link add other0 type veth peer name other1
ip link add docker0 type bridge
nft add table ip other
nft add chain ip other KUBE-LOOKALIKE
ip netns add cni-other
ip link add kelpvpn type veth peer name kelpvpn-peer
`

// userDisks mounts disks in kelp's directories.
const userDisks = `
for dir in storage server/db agent 'my disk'; do
	mkdir -p "/var/lib/kelp/disks/$dir" "/var/lib/kelp/$dir"
	mount --bind "/var/lib/kelp/disks/$dir" "/var/lib/kelp/$dir" || exit
done
`

// kelp-killall.sh stops all pods and removes what kelp created, but nothing of other programs. The
// pods start again with kelp, even if the databases of containerd were damaged.
func TestKillAllRemovesOnlyWhatKelpCreated(t *testing.T) {
	needHosts(t, 1)
	s := ownServer(t, specNamed("killall"), "")
	script := packaged(t, "kelp-killall.sh")
	s.write(t, "/usr/local/bin/kelp-killall.sh", script)
	s.run(t, "chmod +x /usr/local/bin/kelp-killall.sh")
	s.run(t, otherRuntime)
	s.run(t, userDisks)
	s.awaitOutput(t, "pgrep -cx sleep; pgrep -c ^containerd-shim", "1\n2") // systemd-run does not wait for them
	before := s.run(t, listRuntimeState)

	s.start(t)
	s.apply(t, fmt.Sprintf(appManifest, "shop", "LoadBalancer", 8088))
	s.awaitDeployments(t, "shop", 1, podUp)
	if s.run(t, listRuntimeState) == before {
		t.Fatal("a running server does not change the listing, so this test proves nothing")
	}
	s.run(t, "kelp-killall.sh")
	if diff := cmp.Diff(strings.Split(before, "\n"), strings.Split(s.run(t, listRuntimeState), "\n")); diff != "" {
		t.Errorf("before kelp and after kelp-killall.sh (-before +after):\n%s", diff)
	}

	// Damage the databases of containerd, as an unreliable disk would after a power failure.
	s.run(t, `cd /var/lib/kelp/agent/containerd
for db in io.containerd.metadata.v1.bolt/meta.db io.containerd.snapshotter.v1.*/metadata.db; do
	dd if=/dev/zero of=$db bs=4096 seek=2 count=100 conv=notrunc status=none
done`)
	s.start(t)
	s.awaitDeployments(t, "shop", 1, podUp)
	if out := s.run(t, hosts.KelpPath+" check || true"); !strings.Contains(out, "containerd-damaged") {
		t.Errorf("kelp check does not report the backup of containerd's data: %s", out)
	}
	if log := s.log(t); !strings.Contains(log, "containerd's database was corrupt") {
		t.Errorf("kelp did not log that containerd's database was corrupt:\n%s", log)
	}
}

// packaged returns the content of a file that is installed with kelp.
func packaged(t *testing.T, name string) string {
	t.Helper()
	for _, dir := range []string{"../packaging", "../scripts"} {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err == nil {
			return string(text)
		}
	}
	t.Fatalf("%s is neither in packaging/ nor in scripts/", name)
	return ""
}
