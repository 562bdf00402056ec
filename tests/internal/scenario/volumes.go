package scenario

import (
	"context"
	"errors"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// PodWithVolume is a pod with a volume in the namespace keep. Its argument is the name of the pod.
const PodWithVolume = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: disk, namespace: keep}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 10Mi}}
---
apiVersion: v1
kind: Pod
metadata: {name: %[1]s, namespace: keep, labels: {app: %[1]s}}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: web
    image: ` + WebImage + `
    imagePullPolicy: Never
    volumeMounts: [{name: disk, mountPath: /data}]
  volumes: [{name: disk, persistentVolumeClaim: {claimName: disk}}]
`

// PodWithVolumeOnNode is a pod on one node that writes to a volume without root.
const PodWithVolumeOnNode = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: disk-%[1]s, namespace: %[2]s}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 10Mi}}
---
apiVersion: v1
kind: Pod
metadata: {name: user-%[1]s, namespace: %[2]s, labels: {app: user-%[1]s}}
spec:
  nodeSelector: {kubernetes.io/hostname: %[1]s}
  terminationGracePeriodSeconds: 1
  securityContext: {runAsUser: 1000, runAsGroup: 1000, runAsNonRoot: true}
  containers:
  - name: web
    image: ` + WebImage + `
    imagePullPolicy: Never
    volumeMounts: [{name: disk, mountPath: /data}]
  volumes: [{name: disk, persistentVolumeClaim: {claimName: disk-%[1]s}}]
`

// AwaitVolumeRemoved waits until the PersistentVolume and its directory are deleted.
func AwaitVolumeRemoved(t *testing.T, s, on *Server, pv, dir string) {
	t.Helper()
	hosts.Eventually(t, 2*Soon, "the volume on "+on.Name+" is deleted", func(ctx context.Context) error {
		if _, err := on.Run(ctx, "test", "!", "-e", dir); err != nil {
			return errors.New("its directory exists")
		}
		out, err := s.Kubectl(ctx, "get", "pv", pv, "--ignore-not-found", "-o", "name")
		if err == nil && out != "" {
			err = errors.New("the PersistentVolume exists")
		}
		return err
	})
}
