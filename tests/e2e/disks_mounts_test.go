//go:build e2e

package e2e

import (
	"fmt"
	"testing"

	"github.com/kelp-project/kelp/pkg/node/images/imageref"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// staticReader starts a pod with a static volume on a disk of its own.
const staticReader = `mount --mkdir -t tmpfs -o size=10m tmpfs /mnt/photos; fallocate -l 10M /mnt/photos/all
kelp kubectl create -f - <<EOF
apiVersion: v1
kind: PersistentVolume
metadata: {name: photos}
spec: {capacity: {storage: 1Mi}, accessModes: [ReadWriteOnce], hostPath: {path: /mnt/photos}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: photos}
spec: {volumeName: photos, storageClassName: "", accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: photos}
spec:
  volumes: [{name: photos, persistentVolumeClaim: {claimName: photos}}]
  containers: [{name: main, image: "` + imageref.BusyBox + `", command: [sleep, 1d], volumeMounts: [{name: photos, mountPath: /photos}]}]
EOF`

// deadDirs get mounts whose server never answers.
const deadDirs = "/mnt/nas /mnt/photos " + scenario.DataDir + "/storage"

const mountDead = `[ -e /dev/fuse ] || mknod /dev/fuse c 10 229
for dir in ` + deadDirs + `; do
	systemd-run --quiet --unit="dead-${dir##*/}" --service-type=forking \
		sh -ec "exec 3<>/dev/fuse; mount -cin -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 dead $dir; sleep 600 &"
done`

// failForDisk returns a script that runs commands of kelp at once. Each must exit with the error of a disk.
func failForDisk(commands ...string) string {
	script := "cd $(mktemp -d -p /root)\n"
	for i, command := range commands {
		script += fmt.Sprintf("(echo %[1]s; timeout 100 kelp %[1]s || echo status $?) >%d 2>&1 &\n", command, i)
	}
	return script + `wait; cat *; for out in *; do grep -q 'the disk of .* does not respond' $out; grep -qx 'status 1' $out; done`
}

// checkDeadMounts lets the disks of backups, of volumes and of a static volume hang.
func checkDeadMounts(t *testing.T, s *scenario.Server) {
	s.AwaitPodNamed(t, "default", "photos", scenario.PodUp)
	s.AwaitDiagnosis(t, 2*scenario.PodUp, "warning", "/mnt/photos", "running out of space")

	s.MustShell(t, mountDead)
	defer s.MustShell(t, "systemctl stop 'dead-*'; umount -cl "+deadDirs)
	t.Log(s.MustShell(t, failForDisk("snapshot list", "snapshot save", "snapshot prune", "snapshot verify",
		"snapshot setup /mnt/nas/other", "doctor --data-dir /mnt/nas/data")))
	s.AwaitDiagnosis(t, scenario.PodUp, "problem", "/mnt/photos", "does not respond")
}
