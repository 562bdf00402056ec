//go:build e2e

package e2e

import (
	"fmt"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// podsOfPrivateVolume write to one volume without root: directly, through a subPath, and in a user namespace.
const podsOfPrivateVolume = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: disk, namespace: default}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: plain, namespace: default}
spec: %[1]s
---
apiVersion: v1
kind: Pod
metadata: {name: mapped, namespace: default}
spec: %[1]s
  hostUsers: false
`

const specOfPrivateVolume = `
  terminationGracePeriodSeconds: 1
  securityContext: {runAsUser: 1234, runAsGroup: 1234}
  volumes: [{name: disk, persistentVolumeClaim: {claimName: disk}}]
  containers:
  - name: main
    image: kelp.local/busybox:v1.35.0
    command: [sleep, 7d]
    volumeMounts: [{name: disk, mountPath: /data}, {name: disk, mountPath: /part, subPath: part}]`

const asNobody = "setpriv --reuid=65534 --regid=65534 --clear-groups "

// An account without privileges reads neither volumes nor secret settings. Pods without root use their volumes.
func TestVolumesAndSecretSettingsArePrivate(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("private"), "{agentToken: a-token-that-nobody-may-read, kubeconfig: {mode: '0644'}}\n")
	s.MustShell(t, `cd /etc/kelp; mkdir -p config.yaml.d
echo 'AWS_SECRET_ACCESS_KEY=hunter2' >>kelp.env
echo 'configs: {registry.test: {auth: {username: me, password: hunter2}}}' >registries.yaml
echo 'node: {labels: [a=b]}' >config.yaml.d/labels.yaml
chmod 644 config.yaml kelp.env registries.yaml config.yaml.d/labels.yaml`)
	s.MustStartKelp(t)
	s.AwaitOutput(t, "cd /etc/kelp; stat -c %a config.yaml kelp.env registries.yaml config.yaml.d/labels.yaml kubeconfig.yaml | xargs", "640 640 640 644 644")
	s.AwaitOutput(t, asNobody+"env HOME=/tmp kelp kubectl get nodes -o name", "node/"+s.Name)
	s.MustShell(t, "umask 022; echo 'alerts: {heartbeat: http://127.0.0.1:1/hunter2}' >/etc/kelp/config.yaml.d/alerts.yaml")
	s.AwaitOutput(t, "stat -c %a /etc/kelp/config.yaml.d/alerts.yaml", "640")

	s.AwaitOutput(t, "kelp kubectl get serviceaccount default -o name", "serviceaccount/default")
	s.Apply(t, fmt.Sprintf(podsOfPrivateVolume, specOfPrivateVolume))
	for _, pod := range []string{"plain", "mapped"} {
		write := fmt.Sprintf("kelp kubectl exec %[1]s -- sh -ec 'echo %[1]s | tee /data/%[1]s /part/%[1]s'", pod)
		s.AwaitOutputWithin(t, 2*scenario.PodUp, write, pod)
	}
	file := s.MustShell(t, "ls "+scenario.DataDir+"/storage/*/part/plain")
	read := asNobody + "cat " + file + " 2>&1 | grep -o 'Permission denied'"
	s.AwaitOutput(t, read, "Permission denied")

	s.MustStopKelp(t)
	s.MustShell(t, "chmod 701 "+scenario.DataDir+"/storage; "+asNobody+"cat "+file) // as earlier versions left it
	s.MustStartKelp(t)
	s.AwaitOutput(t, read, "Permission denied")
}
