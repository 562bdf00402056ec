//go:build e2e

package e2e

import (
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// misdescribed has a Deployment that writes beside its claim and has a probe without a program, and a pod whose
// mount hides its program.
const misdescribed = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, namespace: compared}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: site, namespace: compared}
data: {page: old}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: compared}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}, {name: site, configMap: {name: site}}]
      containers:
      - name: c
        image: ` + scenario.WebImage + `
        command: [sh, -c, "mkdir -p /app/data; echo 1234 >/app/data/notes.db; exec sleep 9999"]
        envFrom: [{configMapRef: {name: site}}]
        volumeMounts: [{name: data, mountPath: /data}, {name: site, mountPath: /www/index.html, subPath: page}]
        livenessProbe: {exec: {command: [healthcheck]}, periodSeconds: 2, timeoutSeconds: 20}
---
apiVersion: v1
kind: Pod
metadata: {name: covered, namespace: compared}
spec:
  volumes: [{name: v, emptyDir: {}}]
  containers: [{name: c, image: ` + scenario.WebImage + `, command: [/bin/sleep, "9999"], volumeMounts: [{name: v, mountPath: /bin}]}]
`

func TestDoctorComparesContainersWithTheirPods(t *testing.T) {
	s := scenario.SharedServer(t)
	s.Namespace(t, "compared")
	s.Apply(t, misdescribed)
	const web = "pods: Deployment compared/web "
	s.AwaitDiagnoses(t, scenario.PodUp, "note",
		[]string{web + "keeps data outside its claim", "has written 5 B to /app/data, while claim data with the mountPath /data is empty"},
		[]string{web + "has a probe that never runs", "the program healthcheck, which does not exist"})
	s.AwaitDiagnosis(t, scenario.PodUp, "problem", "pods: pod compared/covered", "hides the image's file /bin/sleep")
	s.MustKubectl(t, "-n", "compared", "delete", "pod", "covered", "--wait=false")

	s.MustKubectl(t, "-n", "compared", "patch", "configmap", "site", "-p", `{"data": {"page": "new"}}`)
	s.AwaitDiagnosis(t, scenario.Soon, "note", web+"runs with an old version of ConfigMap site", "variables (page)", "(/www/index.html)").Follow(t, "rollout restart")
	s.AwaitOutputWithin(t, scenario.PodUp, "kelp kubectl -n compared exec deployment/web -- cat /www/index.html || true", "new")
	s.AwaitNoFinding(t, "note", web+"runs with an old version")
}
