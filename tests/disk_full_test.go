//go:build e2e

package tests

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/hosts"
)

// Directories on separate file systems, which the test fills like that of the datastore.
const (
	containersDir = dataDir + "/agent/containerd"
	podLogsDir    = "/var/log/pods"
)

// fastPressureRecovery makes the kubelet report free space at once, and not after five minutes.
const fastPressureRecovery = `apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
evictionPressureTransitionPeriod: 1s
`

// With full disks kelp rejects writes and loses no data. It recovers without a restart when there
// is free space again.
func TestDiskFull(t *testing.T) {
	needHosts(t, 1)
	s := ownServer(t, specNamed("full"), "")
	db := dataDir + "/server/db"
	s.run(t, "mkdir -p "+db+"; chmod 700 "+dataDir+"/server "+db+"; mount -t tmpfs -o size=150m,mode=700 tmpfs "+db)
	s.run(t, "mkdir -p "+containersDir+" "+podLogsDir+"; mount -t tmpfs -o size=700m,mode=711 tmpfs "+containersDir+"; mount -t tmpfs -o size=1m tmpfs "+podLogsDir)
	s.write(t, "/etc/kelp/kubelet.conf.d/10-soon.conf", fastPressureRecovery)
	s.start(t)
	s.kubectl(t, "create", "configmap", "before")
	s.apply(t, fmt.Sprintf(appManifest, "shop", "LoadBalancer", 8089))
	s.awaitDeployments(t, "shop", 1, podUp)
	s.awaitDeployments(t, "kube-system", 1, ready)
	pid := s.pid(t)

	// The kubelet deletes unknown directories next to those of pods.
	logs := s.run(t, "ls -d "+podLogsDir+"/kube-system_coredns*/coredns")
	for _, dir := range []string{containersDir, logs, db} {
		s.run(t, "dd if=/dev/zero of="+dir+"/filler bs=4k 2>/dev/null || true")
	}
	// The write-ahead log of SQLite may take some megabytes without growing.
	acknowledged, rejected := map[string]bool{}, 0
	for i := 0; i < 200 && rejected < 5; i++ {
		name := fmt.Sprintf("during-%d", i)
		r, err := s.Exec(t.Context(), "", hosts.KelpPath, "kubectl", "create", "configmap", "--from-literal=a="+strings.Repeat("x", 100_000), name)
		if err != nil {
			t.Fatal(err)
		}
		acknowledged[name] = r.Code == 0
		if r.Code == 0 {
			continue
		}
		rejected++
		if !strings.Contains(r.Stderr, "disk is full") {
			t.Errorf("the write failed with %q", r.Stderr)
		}
	}
	if rejected == 0 {
		t.Error("20 MB were written to a full disk")
	}
	s.awaitComponentError(t, "datastore-quota", "left on the disk of the datastore")
	s.awaitDiagnosis(t, soon, "problem", "datastore directory: the disk of "+db, "is full", "free some space")
	s.awaitDiagnosis(t, soon, "problem", "kelp: component datastore-quota is degraded", "left on the disk of the datastore")
	s.checkError(t, "no space left on device", "snapshot", "save", "--snapshot-dir="+db+"/snapshots")
	if left := s.run(t, "ls "+db+"/snapshots"); left != "" {
		t.Errorf("a failed snapshot left the files %q", left)
	}

	s.run(t, "rm "+db+"/filler")
	hosts.Eventually(t, 3*soon, "writes succeed again", func(ctx context.Context) error {
		_, err := s.Kubectl(ctx, "annotate", "--overwrite", "configmap/before", "example.test/written=after")
		return err
	})
	s.awaitDiagnosis(t, 2*soon, "problem", "nodes: node full has DiskPressure")
	s.run(t, "rm "+containersDir+"/filler "+logs+"/filler")
	s.awaitNoProblem(t, 2*soon, "nodes")
	s.awaitDeployments(t, "shop", 1, podUp)
	s.awaitPodLogs(t)

	acknowledged["before"] = true
	for name, written := range acknowledged {
		if s.hasConfigMap(t, name) != written {
			t.Errorf("ConfigMap %s: the write was acknowledged: %t, but it exists: %t", name, written, !written)
		}
	}
	if now := s.pid(t); now != pid {
		t.Errorf("kelp restarted: the process was %s and is %s", pid, now)
	}
	hosts.Eventually(t, ready, "all components are ready", func(ctx context.Context) error {
		_, err := s.Run(ctx, hosts.KelpPath, "status")
		return err
	})
}

// awaitPodLogs waits until new log messages of the application can be read.
func (s *server) awaitPodLogs(t *testing.T) {
	t.Helper()
	url := "http://" + s.Address + ":8089/"
	awaitPage(t, soon, env.lab.Dial, url)
	hosts.Eventually(t, soon, "a request is in the log", func(ctx context.Context) error {
		if _, err := hosts.Get(ctx, env.lab.Dial, url+"there-is-room"); err != nil {
			return err
		}
		// Evicted pods have no log.
		pods, err := s.Kubectl(ctx, "-n", "shop", "get", "pods", "-l", "app=web", "--field-selector=status.phase=Running", "-o", "name")
		if err != nil {
			return err
		}
		var all strings.Builder
		for _, pod := range strings.Fields(pods) {
			out, err := s.Kubectl(ctx, "-n", "shop", "logs", pod)
			if err != nil {
				return err
			}
			all.WriteString(out)
		}
		if !strings.Contains(all.String(), "/there-is-room") {
			return fmt.Errorf("the log is %q", all.String())
		}
		return nil
	})
}
