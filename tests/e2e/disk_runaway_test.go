//go:build e2e

package e2e

import (
	"fmt"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// runawayApp writes 100 MB a second until the file enough exists, and ignores the request to end.
const runawayApp = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: greedy}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 100Mi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: greedy}
spec:
  selector: {matchLabels: {app: greedy}}
  template:
    metadata: {labels: {app: greedy}}
    spec:
      terminationGracePeriodSeconds: 600
      containers:
      - name: writer
        image: ` + scenario.WebImage + `
        command: [sh, -c, "while :; do sleep 0.1 & test -e /data/enough || dd if=/dev/zero bs=1000000 count=10 >>/data/file 2>/dev/null; wait; done"]
        volumeMounts: [{name: data, mountPath: /data}]
      - name: reader
        image: ` + scenario.WebImage + `
        volumeMounts: [{name: data, mountPath: /data, readOnly: true}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: greedy}}]
`

const cleanupPod = `
apiVersion: v1
kind: Pod
metadata: {name: cleanup}
spec:
  restartPolicy: Never
  containers:
  - {name: c, image: ` + scenario.WebImage + `, command: [sh, -c, "touch /data/enough; rm /data/file"], volumeMounts: [{name: data, mountPath: /data}]}
  volumes: [{name: data, persistentVolumeClaim: {claimName: greedy}}]
`

const (
	stateOfWriter = `kelp kubectl get pods -l app=greedy -o jsonpath='{.items[*].status.containerStatuses[?(@.name=="writer")].%s}'`
	// fillFromHost writes on the host until so many percent of the disk are free.
	fillFromHost = `cd ` + scenario.DataDir + `; mkdir -p storage/downloads
while [ $(($(stat -f -c '%%a*1000/%%b' .))) -gt %d0 ]; do head -c $(($(stat -f -c '%%b*%%S' .) / 400)) /dev/zero >>storage/downloads/film; sleep 0.01; done`
)

type runawayServer struct{ *scenario.Server }

// An application that fills the only disk is stopped before any copy goes. The host is not, and the trash then makes room.
func TestVolumeThatFillsItsDiskIsStopped(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := runawayServer{scenario.OwnServer(t, hosts.Spec{Name: "runaway", Limits: &smallMachine}, "")}
	s.MustShell(t, asPackaged)
	s.MustStartKelp(t)
	s.DeployWithVolume(t, "good")
	s.DeployWithVolume(t, "deleted")
	s.MustShell(t, "kelp kubectl exec deployment/deleted -- dd if=/dev/zero of=/data/only-copy bs=1000000 count=60")
	s.MustKubectl(t, "delete", "deployment/deleted", "pvc/deleted")
	s.AwaitOutputWithin(t, scenario.PodUp, "ls "+scenario.DataDir+"/storage/.trash/*/data", "only-copy")

	_ = t.Run("the writer is stopped", s.stopWriter) &&
		t.Run("its successor is held over a reboot", s.holdSuccessor) &&
		t.Run("a person deletes files", s.deleteFiles) &&
		t.Run("the host fills the disk", s.fillFromHost)
}

func (s runawayServer) awaitHeld(t *testing.T) {
	t.Helper()
	s.AwaitDiagnosis(t, scenario.Ready, "problem", "default/greedy fills its disk")
	s.AwaitOutputWithin(t, scenario.Ready, fmt.Sprintf(stateOfWriter, "state.waiting.message")+" | grep -o volumeHeldByKelp", "volumeHeldByKelp")
}

// checkUndisturbed returns a function that fails the test if the good pod has restarted since the call.
func (s runawayServer) checkUndisturbed(t *testing.T) func() {
	identity := func() string { return scenario.PodIdentity(s.AwaitPod(t, "default", "app=good", scenario.Ready)) }
	before := identity()
	return func() {
		if after := identity(); after != before {
			t.Errorf("the good pod was %s, and is %s", before, after)
		}
	}
}

func (s runawayServer) stopWriter(t *testing.T) {
	defer s.checkUndisturbed(t)()
	s.Apply(t, runawayApp)
	s.awaitHeld(t)
	t.Log(s.MustShell(t, "df "+scenario.DataDir+"; kelp doctor || true"))
	s.MustShell(t, "test -e "+scenario.DataDir+"/storage/.trash/*/data/only-copy")
	s.MustShell(t, "kelp kubectl exec deployment/greedy -c reader -- ls /data/file")
}

func (s runawayServer) holdSuccessor(t *testing.T) {
	s.MustKubectl(t, "set", "env", "deployment/greedy", "RELEASE=2")
	s.MustKubectl(t, "delete", "pods", "-l", "app=greedy", "--now")
	s.awaitHeld(t)
	size := s.MustShell(t, "du -b "+scenario.DataDir+"/storage/*greedy/file")
	rebootHost(t, s.Server)
	operation("status", "--wait", "--timeout=1m")(t, s.Server)
	s.awaitHeld(t)
	s.AwaitOutput(t, "du -b "+scenario.DataDir+"/storage/*greedy/file", size)
}

func (s runawayServer) deleteFiles(t *testing.T) {
	s.Apply(t, cleanupPod)
	s.AwaitOutputWithin(t, scenario.Ready, fmt.Sprintf(stateOfWriter, "ready"), "true")
	s.AwaitNoFinding(t, "problem", "fills its disk")
}

func (s runawayServer) fillFromHost(t *testing.T) {
	defer s.checkUndisturbed(t)()
	s.MustShell(t, fmt.Sprintf(fillFromHost, 8))
	s.AwaitDiagnosis(t, scenario.PodUp, "warning", "running out of space", "growth is outside the files", "used by other files, as of the host")
	s.MustShell(t, "cd "+scenario.DataDir+"; fallocate -l $(($(stat -f -c '(%a-%b*56/1000)*%S' .))) storage/downloads/rest")
	s.AwaitDiagnosis(t, scenario.PodUp, "warning", "former data of default/deleted before its time")
	s.AwaitOutput(t, fmt.Sprintf(stateOfWriter, "restartCount"), "0")
}
