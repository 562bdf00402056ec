//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

const forgottenVolume = `
apiVersion: v1
kind: PersistentVolume
metadata: {name: ssd}
spec: {storageClassName: ssd, accessModes: [ReadWriteOnce], capacity: {storage: 1Mi}, hostPath: {path: /srv/ssd}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: ssd}
spec: {storageClassName: ssd, volumeName: ssd, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
`

// Without any setting, a snapshot includes the volumes, and the status names what is still unprotected.
func TestVolumesAreBackedUpByDefault(t *testing.T) {
	scenario.NeedHosts(t, 1)
	const (
		lastLine = "kelp status | tail -n 1"
		noCopy   = "default/pages without a copy on another machine"
	)
	s := scenario.OwnServer(t, scenario.SpecNamed("defaults"), scenario.SiteLabel+"disable: [helm, metrics-server]\nsnapshots: {schedule: '0 0 29 2 *'}\n")
	s.MustStartKelp(t)
	s.Apply(t, scenario.SiteWithVolume)
	s.WriteSite(t, "saved")
	if out := s.MustShell(t, "kelp snapshot save --volumes=false"); strings.Contains(out, "volumes:") {
		t.Errorf("the snapshot has volumes: %s", out)
	}
	s.AwaitOutputWithin(t, scenario.PodUp, lastLine, "all is well; unprotected: default/pages without a backup")

	expectIn(t, s.MustShell(t, "kelp snapshot save"), "volumes: 1 (")
	s.AwaitOutput(t, lastLine, "all is well; unprotected: "+noCopy)
	status := s.MustShell(t, "kelp status")
	t.Log(status)
	expectIn(t, status, "there is no second copy", "backups of volumes reach back")
	expectIn(t, s.MustShell(t, "kelp status -o json"), `"noCopyOnAnotherMachine"`)

	s.Apply(t, forgottenVolume)
	const unprotected = "; unprotected: default/ssd without a backup; " + noCopy
	s.AwaitOutput(t, lastLine, "all is well"+unprotected)
	s.MustWriteFile(t, scenario.ConfigFile+".d/volumes.yaml", "snapshots: {volumes: true}\n")
	s.AwaitOutput(t, lastLine, "needs attention: 1 volume left out of backups; run kelp doctor"+unprotected)
	s.AwaitDiagnosis(t, scenario.Soon, "warning", "default/ssd is not backed up")

	// A command does not see the variables of the service, and follows the cluster's setting nevertheless.
	s.MustShell(t, "rm "+scenario.ConfigFile+".d/volumes.yaml; systemctl set-environment KELP_SNAPSHOT_VOLUMES=false; systemctl stop kelp")
	s.MustStartKelp(t)
	s.AwaitOutput(t, "kelp snapshot save | grep -c volumes: || true", "0")
	expectIn(t, s.MustShell(t, "kelp snapshot save --volumes"), "volumes: 1 (")
}
