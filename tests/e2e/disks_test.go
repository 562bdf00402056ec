//go:build e2e

package e2e

import (
	"testing"

	"github.com/kelp-project/kelp/pkg/node/images/imageref"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// oldTrash plants what a failover has left in the trash two months ago.
const oldTrash = `cd ` + scenario.DataDir + `/storage; mkdir -p .trash/aaaaaaaaaa/data
echo '{"claim": "default/db", "reason": "lost", "deleted": "'$(date -u -d '60 days ago' +%FT%TZ)'"}' >.trash/aaaaaaaaaa/entry.json
fallocate -l 9500K .trash/aaaaaaaaaa/data/table`

// Neither a full /tmp, nor a pod that writes without end, nor a frozen disk stops kelp.
func TestDisksFillAndHang(t *testing.T) {
	scenario.NeedHosts(t, 1)
	scenario.CheckAdvice(t)
	s := scenario.OwnServer(t, scenario.SpecNamed("disks"), "snapshots: {dir: /mnt/nas/kelp}\n")
	s.MustShell(t, "mkdir -p /mnt/nas/kelp")
	const storage = scenario.DataDir + "/storage"
	s.MustShell(t, "mkdir -p "+storage+"; mount -t tmpfs -o size=10m tmpfs "+storage)
	s.MustShell(t, "mount -t tmpfs -o size=1m tmpfs /tmp; fallocate -l 1M /tmp/download")
	s.MustShell(t, "truncate -s 200M /var/lib/logs.img; mkfs.ext4 -q /var/lib/logs.img; mount --mkdir -o loop /var/lib/logs.img "+podLogsDir)
	s.MustStartKelp(t)

	s.MustShell(t, staticReader)
	s.MustKubectl(t, "run", "writer", "--image="+imageref.BusyBox, "--command", "--", "sh", "-c", "while sleep 1; do date; done")
	pod := s.AwaitPodNamed(t, "default", "writer", scenario.PodUp)
	const inPod = "kelp kubectl exec writer -- sh -c "
	s.AwaitOutput(t, inPod+"'ulimit -c'", "0")
	s.MustShell(t, inPod+"'head -c 5000000 /dev/zero >/dev/termination-log'")
	s.AwaitOutputWithin(t, scenario.PodUp, inPod+"'wc -c </dev/termination-log'", "65536")

	s.MustShell(t, oldTrash)
	s.AwaitDiagnosis(t, scenario.PodUp, "warning", storage, "running out of space", "used by the trash")
	s.AwaitDiagnosis(t, scenario.Soon, "warning", "default/db", "for 60 days").Follow(t, "kelp volume purge", "--id", "--yes --id")
	s.AwaitNoFinding(t, "warning", "running out of space", storage)

	checkDeadMounts(t, s)

	// The kernel cannot end the thread that writes the pod's log.
	s.MustShell(t, "fsfreeze --freeze "+podLogsDir)
	defer s.MustShell(t, "fsfreeze --unfreeze "+podLogsDir)
	s.AwaitOutput(t, "cat /proc/"+s.PID(t)+"/task/*/wchan | grep -c percpu_rwsem", "1")
	s.MustShell(t, "systemctl restart --no-block kelp")
	s.MustShell(t, failForDisk("snapshot save --data-dir "+podLogsDir))
	s.AwaitOutputWithin(t, 3*scenario.PodUp, "journalctl -u kelp | grep -c 'starting kelp server'", "2")
	t.Log(s.MustShell(t, "journalctl -u kelp | grep -E 'Stopp(ing|ed) kelp'"))
	s.AwaitOutputWithin(t, scenario.PodUp, "kelp kubectl get --raw /readyz", "ok")
	if now := s.AwaitPodNamed(t, "default", "writer", scenario.PodUp); scenario.PodIdentity(now) != scenario.PodIdentity(pod) {
		t.Error("the pod has restarted")
	}
}
