//go:build vm

package e2e

// vmVolume is a claim, and a pod that mounts it.
const vmVolume = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: files, namespace: default}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: files, namespace: default}
spec:
  selector: {matchLabels: {app: files}}
  template:
    metadata: {labels: {app: files}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: files
        image: kelp.local/busybox:v1.35.0
        command: [sleep, inf]
        volumeMounts: [{name: files, mountPath: /data}]
      volumes: [{name: files, persistentVolumeClaim: {claimName: files}}]
`

// inVMVolume starts a script that works in the directory of vmVolume.
const inVMVolume = "cd /var/lib/kelp/storage/pvc-*_default_files\n"

// addVolume applies vmVolume, and waits for its pod.
func (m *machine) addVolume() {
	m.t.Helper()
	m.apply(vmVolume)
	m.awaitField("deployment/files", ".status.readyReplicas", "1")
}
