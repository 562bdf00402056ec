//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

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
ip netns add cni-01234567-89ab-cdef-0123-456789abcdef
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
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("killall"), "")
	script := scenario.Packaged(t, "kelp-killall.sh")
	s.MustWriteFile(t, "/usr/local/bin/kelp-killall.sh", script)
	s.MustShell(t, "chmod +x /usr/local/bin/kelp-killall.sh")
	s.MustShell(t, otherRuntime)
	s.MustShell(t, userDisks)
	s.AwaitOutput(t, "pgrep -cx sleep; pgrep -c ^containerd-shim", "1\n2") // systemd-run does not wait for them
	before := s.MustShell(t, scenario.ListRuntimeState)

	s.MustStartKelp(t)
	s.Apply(t, fmt.Sprintf(scenario.AppManifest, "shop", "LoadBalancer", 8088))
	s.AwaitDeployments(t, "shop", 1, scenario.PodUp)
	if s.MustShell(t, scenario.ListRuntimeState) == before {
		t.Fatal("a running server does not change the listing, so this test proves nothing")
	}
	const nested = "$(ls -d /sys/fs/cgroup/freezer 2>/dev/null || echo /sys/fs/cgroup)/kind/kubepods/besteffort"
	s.MustShell(t, "mkdir -p "+nested)
	s.MustShell(t, "kelp-killall.sh")
	s.MustShell(t, "dir="+nested+"; rmdir $dir ${dir%/*} ${dir%/*/*}") // fails if they are gone
	if diff := cmp.Diff(strings.Split(before, "\n"), strings.Split(s.MustShell(t, scenario.ListRuntimeState), "\n")); diff != "" {
		t.Errorf("before kelp and after kelp-killall.sh (-before +after):\n%s", diff)
	}

	// Damage the databases of containerd, as an unreliable disk would after a power failure.
	s.MustShell(t, `cd /var/lib/kelp/agent/containerd
for db in io.containerd.metadata.v1.bolt/meta.db io.containerd.snapshotter.v1.*/metadata.db; do
	dd if=/dev/zero of=$db bs=4096 seek=2 count=100 conv=notrunc status=none
done`)
	s.MustStartKelp(t)
	s.AwaitDeployments(t, "shop", 1, scenario.PodUp)
	if out := s.MustShell(t, hosts.KelpPath+" check || true"); !strings.Contains(out, "containerd-damaged") {
		t.Errorf("kelp check does not report the backup of containerd's data: %s", out)
	}
	if log := s.Log(t); !strings.Contains(log, "containerd's database was corrupt") {
		t.Errorf("kelp did not log that containerd's database was corrupt:\n%s", log)
	}
}
