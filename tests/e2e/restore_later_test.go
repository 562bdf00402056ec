//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// versionedApp needs no node, because a restore compares only objects.
const versionedApp = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: versioned}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: versioned}
spec:
  selector: {matchLabels: {app: versioned}}
  template:
    metadata: {labels: {app: versioned}}
    spec:
      volumes: [{name: d, persistentVolumeClaim: {claimName: versioned}}]
      containers: [{name: c, image: "localhost/app:1", volumeMounts: [{name: d, mountPath: /data}]}]
`

// checkRestoreKnowsLaterTimes restores a snapshot from before an update, and before revocations of each kind that one
// server can have.
func checkRestoreKnowsLaterTimes(t *testing.T, s *scenario.Server) {
	s.Apply(t, versionedApp)
	s.MustShell(t, certificateOf+`cd /root; kelp kubeconfig --user alice >alice; kelp kubeconfig --user bob >bob; kelp kubeconfig >laptop
		for user in alice bob laptop; do certificate $user; done`)
	leaked := strings.Split(s.MustShell(t, "kelp token create 2>/dev/null"), ".")[3]
	file := s.SaveSnapshot(t, "earlier")
	s.MustKubectl(t, "set", "image", "deployment/versioned", "c=localhost/app:2")
	s.MustShell(t, "kelp token delete "+leaked+"; kelp token rotate --role=server; kelp kubeconfig revoke alice; kelp kubeconfig revoke system:admin")
	rotated := s.ServerToken(t)
	s.MustStopKelp(t)

	const downgrade = "default/versioned (Deployment): localhost/app:1 on claim versioned, later used by localhost/app:2"
	const files = "ls " + scenario.SnapshotsDir + "; cat " + scenario.DataDir + "/server/db/*/state.db | sha256sum"
	before := s.MustShell(t, files)
	s.CheckError(t, downgrade, "snapshot", "restore", "--yes", "--prefer=newest", file)
	s.CheckError(t, "no backup with which it can replace default/versioned", "snapshot", "restore", "--roll-back-volumes", file)
	s.CheckError(t, "run kelp snapshot restore "+file+" with --keep-newer-data", "server", "--restore="+file)
	if after := s.MustShell(t, files); after != before {
		t.Errorf("the refused restores changed\n%s\nto\n%s", before, after)
	}

	s.MustShell(t, "kelp snapshot restore --keep-newer-data "+file+"; systemctl set-environment KELP_RESTORE="+file)
	s.MustStartKelp(t)
	s.MustShell(t, "systemctl unset-environment KELP_RESTORE")
	s.AwaitLog(t, scenario.Soon, "snapshot was already restored")
	s.AwaitOutput(t, "kelp kubectl get deployment versioned -o 'jsonpath={..image}'", "localhost/app:1")
	for user, status := range map[string]string{"alice": "401", "laptop": "401", "bob": "200"} {
		s.AwaitOutput(t, "curl -sk -o /dev/null -w '%{http_code}' --cert /root/"+user+".pem https://127.0.0.1:6443/api", status)
	}
	if list := s.MustShell(t, "kelp token list"); strings.Contains(list, leaked) {
		t.Errorf("the deleted token is back:\n%s", list)
	}
	s.MustKubectl(t, "delete", "deployment/versioned", "pvc/versioned")
	if s.ServerToken(t) != rotated {
		t.Error("the server token of the snapshot is back")
	}
}
