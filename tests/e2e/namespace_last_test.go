//go:build e2e

package e2e

import (
	"fmt"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// vault has a claim, and a pod that ends at once although it may take half an hour. Its image is a parameter.
const vault = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, namespace: vault}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Mi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: app, namespace: vault}
spec:
  selector: {matchLabels: {app: vault}}
  template:
    metadata: {labels: {app: vault}}
    spec:
      terminationGracePeriodSeconds: 1800
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
      containers:
      - name: app
        image: %s
        command: [sh, -c, "trap 'sleep 3; exit' TERM; sleep 9999 & wait"]
        envFrom: [{secretRef: {name: key}}]
        volumeMounts: [{name: data, mountPath: /data}]
`

const (
	inVault      = "kelp kubectl -n vault "
	restoreVault = "kelp snapshot restore --namespace vault"
)

type vaultTest struct{ *scenario.Server }

// A restore without flags brings back the key, the data and the image that belong together.
func TestRestoreWithoutSnapshotName(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := vaultTest{scenario.OwnServer(t, scenario.SpecNamed("vault"), "")}
	s.MustStartKelp(t)
	s.MustShell(t, `kelp ctr images export /root/app.tar $(kelp ctr images list -q | grep -m1 '^kelp.local/busybox:')
for version in 1 2; do kelp image import --name localhost/app:$version /root/app.tar; done`)
	s.install(t, "first", "localhost/app:1")
	s.write(t, "monday")
	s.MustShell(t, "kelp snapshot save --name=monday")
	s.Apply(t, fmt.Sprintf(vault, "localhost/app:2"))
	s.write(t, "tuesday")
	s.CheckError(t, "no snapshot on the servers has", "snapshot", "restore", "--namespace=fault")

	_ = t.Run("a long grace period delays nothing", s.deleteNamespace) &&
		t.Run("the data is found as soon as the namespace is gone", s.actRightAfterDeletion) &&
		t.Run("a waiting claim gets its data with its key", s.installAgain) &&
		t.Run("a claim in use fails at once", s.deleteClaimInUse) &&
		t.Run("an old image gets only old data", s.goBack)
}

func (s vaultTest) install(t *testing.T, key, image string) {
	s.MustShell(t, "kelp kubectl create namespace vault; "+inVault+"create secret generic key --from-literal=KEY="+key)
	s.Apply(t, fmt.Sprintf(vault, image))
}

func (s vaultTest) write(t *testing.T, note string) {
	s.MustShell(t, inVault+"rollout status deployment/app --timeout=5m")
	s.AwaitOutputWithin(t, scenario.PodUp, inVault+"exec deployment/app -- sh -c 'echo "+note+" | tee /data/note'", note)
}

// await waits until the application has the first key, a note and an image.
func (s vaultTest) await(t *testing.T, note, image string) {
	t.Helper()
	s.AwaitOutputWithin(t, scenario.VolumesBack, inVault+`exec deployment/app -- sh -c 'echo $KEY $(cat /data/note)'`, "first "+note)
	s.AwaitOutput(t, inVault+"get pods -o 'jsonpath={..spec.containers[0].image}'", image)
}

func (s vaultTest) deleteNamespace(t *testing.T) {
	s.MustShell(t, "kelp kubectl delete namespace vault --wait=false")
	expectIn(t, s.MustShell(t, restoreVault), "created    secret/key", "data from the trash", "from snapshot deleted-vault-")
	s.await(t, "tuesday", "localhost/app:2")
	s.AwaitOutput(t, restoreVault+" | grep -c ^created || true", "0")
}

func (s vaultTest) actRightAfterDeletion(t *testing.T) {
	const deleteVault = "kelp kubectl delete namespace vault; "
	s.write(t, "noon")
	s.MustShell(t, deleteVault+restoreVault)
	s.await(t, "noon", "localhost/app:2")

	s.write(t, "night")
	s.MustShell(t, "cat >/root/vault.yaml <<'END'\n"+fmt.Sprintf(vault, "localhost/app:2")+"END\n"+
		deleteVault+"kelp kubectl create namespace vault; kelp kubectl apply -f /root/vault.yaml")
	s.AwaitOutputWithin(t, scenario.PodUp, inVault+"describe pvc data | grep -o -m1 'kelp volume undelete'", "kelp volume undelete")
	s.AwaitOutput(t, inVault+"get pvc data -o jsonpath={.status.phase}", "Pending")
	s.MustShell(t, restoreVault)
	s.await(t, "night", "localhost/app:2")
}

func (s vaultTest) installAgain(t *testing.T) {
	s.write(t, "wednesday")
	s.MustShell(t, inVault+"delete deployment/app secret/key pvc/data")
	s.AwaitOutputWithin(t, scenario.PodUp, "kelp volume list --deleted -o name | wc -l", "1")
	s.MustShell(t, inVault+"create secret generic key --from-literal=KEY=second")
	s.Apply(t, fmt.Sprintf(vault, "localhost/app:2"))
	expectIn(t, s.MustShell(t, "! "+restoreVault+" 2>&1"), "it keeps waiting", "delete secret key")
	s.AwaitOutput(t, inVault+"get pvc data -o jsonpath={.status.phase}", "Pending")
	s.MustShell(t, inVault+"delete secret key; "+restoreVault)
	s.await(t, "wednesday", "localhost/app:2")
}

func (s vaultTest) deleteClaimInUse(t *testing.T) {
	s.MustShell(t, inVault+"delete pvc data --wait=false")
	expectIn(t, s.MustShell(t, "! "+restoreVault+" 2>&1"), "its data is intact", "delete pod app-")
	s.MustShell(t, inVault+"delete pods --all; "+restoreVault)
	s.await(t, "wednesday", "localhost/app:2")
}

func (s vaultTest) goBack(t *testing.T) {
	const fromMonday = "kelp snapshot restore monday --namespace vault"
	s.MustShell(t, inVault+"delete deployment/app --cascade=foreground")
	expectIn(t, s.MustShell(t, "! "+fromMonday+" --yes --prefer newest 2>&1"), "vault/app (Deployment)", "--roll-back-volumes", "--keep-newer-data")
	s.AwaitOutput(t, inVault+"get deployments -o name", "")
	expectIn(t, s.MustShell(t, fromMonday+" --roll-back-volumes"), "replaced   persistentvolumeclaim/data")
	s.await(t, "monday", "localhost/app:1")
}
