package scenario

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// idleDeployment only prefers its node, so that it can follow its volume to another one.
const idleDeployment = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: %[1]s}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Mi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: %[1]s}
spec:
  selector: {matchLabels: {app: %[1]s}}
  template:
    metadata: {labels: {app: %[1]s}}
    spec:
      terminationGracePeriodSeconds: 1
      affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [
        {weight: 100, preference: {matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [%[2]s]}]}}]}}
      containers:
      - name: web
        image: ` + WebImage + `
        imagePullPolicy: Never
        volumeMounts: [{name: data, mountPath: /data}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: %[1]s}}]
`

// DeployWithVolume creates a claim and a Deployment of this name in the namespace default, and waits until
// its pod runs on this server. The pod has the volume at /data, and writes nothing.
func (s *Server) DeployWithVolume(t *testing.T, name string) {
	t.Helper()
	s.Apply(t, fmt.Sprintf(idleDeployment, name, s.Name))
	if node := s.AwaitPod(t, "default", "app="+name, 2*PodUp).Spec.NodeName; node != s.Name {
		t.Fatalf("the pod of %s runs on %s, want %s", name, node, s.Name)
	}
}

// VolumeEntry is an element of the output of kelp volume list -o json.
type VolumeEntry struct{ Claim, Node, NoRoom string }

// Volume returns the volume of a claim in the namespace default.
func (s *Server) Volume(t *testing.T, claim string) VolumeEntry {
	t.Helper()
	var list []VolumeEntry
	if err := json.Unmarshal([]byte(s.MustShell(t, "kelp volume list -o json")), &list); err != nil {
		t.Fatal(err)
	}
	for _, v := range list {
		if v.Claim == "default/"+claim {
			return v
		}
	}
	t.Fatalf("kelp volume list lacks %s: %+v", claim, list)
	return VolumeEntry{}
}

// ServersWithBackup returns the server of each usable backup of a claim in the snapshots whose names have a prefix.
func (s *Server) ServersWithBackup(t *testing.T, claim, prefix string) (servers []string) {
	t.Helper()
	var list []struct {
		Snapshot, State string
		Repository      struct{ Server string }
	}
	if err := json.Unmarshal([]byte(s.MustShell(t, "kelp volume list -o json "+claim)), &list); err != nil {
		t.Fatal(err)
	}
	for _, backup := range list {
		if backup.State == "usable" && strings.HasPrefix(backup.Snapshot, prefix) {
			servers = append(servers, backup.Repository.Server)
		}
	}
	return servers
}

// ScheduleSnapshots gives the cluster of a first server a short schedule, and its snapshots a name. The function that
// it returns removes these settings.
func (s *Server) ScheduleSnapshots(t *testing.T, name string, every time.Duration) (end func()) {
	t.Helper()
	const file = ConfigFile + ".d/schedule.yaml"
	s.MustWriteFile(t, file, fmt.Sprintf("snapshots: {name: %s, schedule: '@every %s', jitter: 1s}\n", name, every))
	return func() { s.MustShell(t, "rm "+file) }
}

// SnapshotsNamed returns the valid snapshots of this server whose names have a prefix, the oldest first.
func (s *Server) SnapshotsNamed(t *testing.T, prefix string) (names []string) {
	t.Helper()
	var list []SnapshotEntry
	hosts.Eventually(t, Soon, "kelp lists the snapshots of "+s.Name, func(ctx context.Context) (err error) {
		list, err = s.Snapshots(ctx)
		return err
	})
	for _, e := range list {
		if e.Problem == "" && strings.HasPrefix(e.Name, prefix) {
			names = append(names, e.Name)
		}
	}
	return names
}
