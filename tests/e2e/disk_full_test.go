//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// Directories on separate file systems, which the test fills like that of the datastore.
const (
	containersDir = scenario.DataDir + "/agent/containerd"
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
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("full"), "")
	db := scenario.DataDir + "/server/db"
	s.MustShell(t, "mkdir -p "+db+"; chmod 700 "+scenario.DataDir+"/server "+db+"; mount -t tmpfs -o size=150m,mode=700 tmpfs "+db)
	s.MustShell(t, "mkdir -p "+containersDir+" "+podLogsDir+"; mount -t tmpfs -o size=700m,mode=711 tmpfs "+containersDir+"; mount -t tmpfs -o size=1m tmpfs "+podLogsDir)
	s.MustWriteFile(t, "/etc/kelp/kubelet.conf.d/10-soon.conf", fastPressureRecovery)
	s.MustStartKelp(t)
	s.MustKubectl(t, "create", "configmap", "before")
	s.Apply(t, fmt.Sprintf(scenario.AppManifest, "shop", "LoadBalancer", 8089))
	s.AwaitDeployments(t, "shop", 1, scenario.PodUp)
	s.AwaitDeployments(t, "kube-system", 1, scenario.Ready)
	pid := s.PID(t)

	// The kubelet deletes unknown directories next to those of pods.
	logs := s.MustShell(t, "ls -d "+podLogsDir+"/kube-system_coredns*/coredns")
	for _, dir := range []string{containersDir, logs, db} {
		s.MustShell(t, "dd if=/dev/zero of="+dir+"/filler bs=4k 2>/dev/null || true")
	}
	// The room of the datastore takes some megabytes.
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
	s.AwaitComponentError(t, "datastore-quota", "its disk is full")
	s.AwaitDiagnosis(t, scenario.Soon, "problem", "datastore directory: the disk of "+db, "is full", "free some space")
	s.AwaitDiagnosis(t, scenario.Soon, "problem", "kelp: component datastore-quota is degraded", "its disk is full")
	s.CheckError(t, "no space left on device", "snapshot", "save", "--snapshot-dir="+db+"/snapshots")
	if left := s.MustShell(t, "ls "+db+"/snapshots"); left != "" {
		t.Errorf("a failed snapshot left the files %q", left)
	}

	s.MustShell(t, "rm "+db+"/filler")
	hosts.Eventually(t, 3*scenario.Soon, "writes succeed again", func(ctx context.Context) error {
		_, err := s.Kubectl(ctx, "annotate", "--overwrite", "configmap/before", "example.test/written=after")
		return err
	})
	s.AwaitDiagnosis(t, 2*scenario.Soon, "problem", "nodes: node full has DiskPressure")
	s.MustShell(t, "rm "+containersDir+"/filler "+logs+"/filler")
	s.AwaitNoProblem(t, 2*scenario.Soon, "nodes")
	s.AwaitDeployments(t, "shop", 1, scenario.PodUp)
	awaitPodLogs(t, s)

	acknowledged["before"] = true
	for name, written := range acknowledged {
		if s.HasConfigMap(t, name) != written {
			t.Errorf("ConfigMap %s: the write was acknowledged: %t, but it exists: %t", name, written, !written)
		}
	}
	if now := s.PID(t); now != pid {
		t.Errorf("kelp restarted: the process was %s and is %s", pid, now)
	}
	hosts.Eventually(t, scenario.Ready, "all components are ready", func(ctx context.Context) error {
		_, err := s.Run(ctx, hosts.KelpPath, "status")
		return err
	})
}

// awaitPodLogs waits until new log messages of the application can be read.
func awaitPodLogs(t *testing.T, s *scenario.Server) {
	t.Helper()
	url := "http://" + s.Address + ":8089/"
	scenario.AwaitPage(t, scenario.Soon, scenario.Env.Lab.Dial, url)
	hosts.Eventually(t, scenario.Soon, "a request is in the log", func(ctx context.Context) error {
		if _, err := hosts.Get(ctx, scenario.Env.Lab.Dial, url+"there-is-room"); err != nil {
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
