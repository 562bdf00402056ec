//go:build e2e && release

package e2e

import (
	"fmt"
	"path"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// This file writes and checks what the fixture of a troubled server has since format 8.

const classOfOtherDir = `
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: other}
provisioner: rancher.io/local-path
volumeBindingMode: WaitForFirstConsumer
parameters: {nodePath: ` + formatstest.OtherVolumesDir + `}
`

const claimToOrphan = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: ` + formatstest.OrphanedClaim + `, namespace: default, annotations: {backup.kelp.io/exclude: "true"}}
spec:
  storageClassName: other
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 10Mi}}
`

// podOfOrphan runs a script in the volume of that claim.
const podOfOrphan = `
apiVersion: v1
kind: Pod
metadata: {name: ` + formatstest.OrphanedClaim + `, namespace: default}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: app
    image: kelp.local/busybox:v1.35.0
    workingDir: /data
    command: [sh, -c, '%s; exec sleep 86400']
    volumeMounts: [{name: data, mountPath: /data}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: ` + formatstest.OrphanedClaim + `}}]
`

const (
	logOfOrphan    = "kelp kubectl logs " + formatstest.OrphanedClaim
	orphanedAddons = "kelp kubectl get addons -A -o name | grep -c orphaned"
)

// orphanClaim deploys a claim with a pod from a manifest, and deletes that file.
func orphanClaim(t *testing.T, s *scenario.Server) {
	t.Helper()
	const manifest = scenario.ManifestsDir + "/" + formatstest.OrphanedClaim + ".yaml"
	s.MustShell(t, "mkdir "+formatstest.OtherVolumesDir)
	s.Apply(t, classOfOtherDir)
	write := fmt.Sprintf("printf %q >%s; echo %s", formatstest.BackedUp, formatstest.BackedUpFile, formatstest.LastWords)
	s.MustWriteFile(t, manifest, claimToOrphan+"---"+fmt.Sprintf(podOfOrphan, write))
	s.AwaitOutputWithin(t, scenario.Ready, logOfOrphan, formatstest.LastWords)
	s.MustShell(t, "rm "+manifest)
	s.AwaitOutputWithin(t, scenario.Ready, "kelp kubectl get pod --ignore-not-found -o name "+formatstest.OrphanedClaim, "")
	s.AwaitOutput(t, orphanedAddons, "1")
}

func checkOrphanedClaim(t *testing.T, s *scenario.Server) {
	t.Helper()
	s.AwaitOutput(t, orphanedAddons, "1")
	s.Apply(t, fmt.Sprintf(podOfOrphan, "cat "+formatstest.BackedUpFile))
	s.AwaitOutputWithin(t, scenario.Ready, logOfOrphan, strings.TrimSpace(formatstest.BackedUp))
}

// printKubeconfigs stores the kubeconfigs of two users, and revokes the first. They are valid as long as the CA.
func printKubeconfigs(t *testing.T, s *scenario.Server) {
	t.Helper()
	const print = "kelp kubeconfig --server=127.0.0.1 --ttl=3600d --user="
	s.MustShell(t, print+"alice >"+scenario.DataDir+"/"+formatstest.RevokedKubeconfig)
	s.MustShell(t, print+"bob >"+scenario.DataDir+"/"+formatstest.ValidKubeconfig)
	s.MustShell(t, "kelp kubeconfig revoke alice")
}

func checkUsersAndDeletedObjects(t *testing.T, s *scenario.Server) {
	t.Helper()
	const whoami = "kelp kubectl auth whoami -o jsonpath={.status.userInfo.username} --kubeconfig=" + scenario.DataDir + "/"
	s.AwaitOutput(t, whoami+formatstest.ValidKubeconfig, "bob")
	if out, err := s.Shell(t.Context(), whoami+formatstest.RevokedKubeconfig); err == nil {
		t.Errorf("the revoked user is accepted as %q", out)
	}
	snapshot := s.MustShell(t, "kelp snapshot list --deleted | grep -o 'deleted-old-[0-9-]*' | sort -V | tail -n1")
	expectIn(t, s.MustShell(t, "kelp snapshot show "+snapshot+" --namespace old"), path.Base(formatstest.RecreatedClaim))
}
