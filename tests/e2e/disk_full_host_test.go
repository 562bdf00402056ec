//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// hostWriter takes all blocks and inodes of the disk of a directory, and then each one that becomes free.
const hostWriter = `mkdir %[1]s/filler; cd %[1]s/filler
cat >/run/fill <<'END'
while :; do cat /dev/zero >>blocks; while true >$((i += 1)); do :; done; touch /run/filled; sleep 0.05; done 2>/dev/null
END
rm -f /run/filled; systemd-run --unit=filler --same-dir bash /run/fill`

const trashedClaim = `apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: old, annotations: {volume.kubernetes.io/selected-node: crowded}}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
`

// A process of the host fills the disk of the whole data directory. The owner can still get out of that.
func TestHostFillsDisk(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("crowded"), "")
	s.MountDisk(t, scenario.DataDir, "1200M")
	// On a disk with room, the entry stays in the trash until the purge.
	s.MustShell(t, "chmod 711 "+scenario.DataDir+"; mount --mkdir -t tmpfs -o size=50m tmpfs "+scenario.DataDir+"/storage")
	s.MustStartKelp(t)
	s.AwaitDeployments(t, "kube-system", 1, scenario.Ready)
	s.Apply(t, trashedClaim)
	s.MustKubectl(t, "wait", "--for=jsonpath={.status.phase}=Bound", "--timeout=2m", "pvc/old")
	s.MustShell(t, "echo row >$(echo "+scenario.DataDir+"/storage/pvc-*_old)/table")
	checkHostFillsDisk(t, s, scenario.DataDir, func() {
		s.MustKubectl(t, "delete", "pvc/old", "--timeout=2m")
		s.AwaitOutputWithin(t, scenario.Ready, "kelp volume purge old --yes | grep -o '^Deleted'", "Deleted")
	})
}

// checkHostFillsDisk scales and deletes beside a writer that keeps the disk of dir full, before and after a restart of kelp.
// It calls more while the datastore rejects new objects.
func checkHostFillsDisk(t *testing.T, s *scenario.Server, dir string, more func()) {
	for _, name := range []string{"first", "second"} {
		s.MustKubectl(t, "create", "deployment", name, "--image=example.test/none", "--replicas=0")
	}
	scaleAndDelete := func(name string) {
		s.MustKubectl(t, "scale", "deployment", name, "--replicas=1")
		s.MustKubectl(t, "scale", "deployment", name, "--replicas=0")
		s.MustKubectl(t, "delete", "deployment", name)
	}
	s.MustShell(t, fmt.Sprintf(hostWriter, dir))
	s.AwaitOutputWithin(t, scenario.Ready, "ls /run/filled", "/run/filled")
	scaleAndDelete("first")

	before := s.PID(t)
	s.MustShell(t, "systemctl restart --no-block kelp")
	hosts.Eventually(t, scenario.Ready, "kelp accepts writes after a restart on the full disk", func(ctx context.Context) error {
		_, err := s.Shell(ctx, "test $(systemctl show -P MainPID kelp) != "+before+"; kelp kubectl annotate --overwrite deployment second example.test/a=b")
		return err
	})
	const createUntilRejected = `head -c 700000 /dev/zero | tr '\0' x >/run/large
for i in $(seq 60); do kelp kubectl create configmap large-$i --from-file=/run/large 2>&1 || break; done`
	out := s.MustShell(t, createUntilRejected)
	if !strings.Contains(out, "disk is full") {
		t.Fatalf("new objects were not rejected: %s", out)
	}
	s.AwaitOutputWithin(t, scenario.Ready, "kelp status -o json | grep -om1 datastore-read-only", "datastore-read-only")
	scaleAndDelete("second")
	more()

	s.MustShell(t, "systemctl stop filler; rm -r "+dir+"/filler")
	hosts.Eventually(t, scenario.Ready, "the datastore accepts new objects, and says so", func(ctx context.Context) error {
		_, err := s.Shell(ctx, `kelp kubectl create configmap freed; kelp kubectl delete configmap freed
test "$(kelp status -o json | grep -c datastore-read-only)" = 0`)
		return err
	})
	for i := range strings.Count(out, " created") {
		if name := fmt.Sprint("large-", i+1); !s.HasConfigMap(t, name) {
			t.Errorf("the write of ConfigMap %s was acknowledged, but is lost", name)
		}
	}
}
