//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// slowPod is a pod that takes some seconds to stop, and writes when it received SIGTERM and when it
// exited. The arguments are its name, its priority class and the seconds.
const slowPod = `apiVersion: v1
kind: Pod
metadata: {name: %[1]s, namespace: kube-system, labels: {app: %[1]s}}
spec:
  priorityClassName: %[2]s
  terminationGracePeriodSeconds: 15
  volumes: [{name: out, hostPath: {path: /var/log/guide, type: DirectoryOrCreate}}]
  containers:
  - name: c
    image: kelp.local/busybox:v1.35.0
    volumeMounts: [{name: out, mountPath: /out}]
    command: [sh, -c, "trap 'date +%%s >/out/%[1]s.stopping; sleep %[3]d; date +%%s >/out/%[1]s.stopped; exit 0' TERM; while true; do sleep 1 & wait $!; done"]
`

// shutdownTime reads a time that a slowPod wrote, in seconds.
func shutdownTime(t *testing.T, s *scenario.Server, name string) int {
	t.Helper()
	at, err := strconv.Atoi(s.MustShell(t, "cat /var/log/guide/"+name))
	if err != nil {
		t.Fatal(err)
	}
	return at
}

// guideShutdown reboots the host. The pods stop gracefully before kelp does, critical ones last.
func guideShutdown(t *testing.T, s *scenario.Server) {
	s.Apply(t, fmt.Sprintf(slowPod, "plain", `""`, 3)+"---\n"+fmt.Sprintf(slowPod, "critical", "system-node-critical", 3))
	s.AwaitPodNamed(t, "kube-system", "plain", scenario.PodUp)
	s.AwaitPodNamed(t, "kube-system", "critical", scenario.PodUp)
	if held := s.MustShell(t, "systemd-inhibit --list --no-legend"); !strings.Contains(held, "kubelet") {
		t.Fatalf("the kubelet does not delay shutdowns:\n%s", held)
	}
	if limit := s.MustShell(t, "busctl get-property org.freedesktop.login1 /org/freedesktop/login1 org.freedesktop.login1.Manager InhibitDelayMaxUSec"); limit != "t 55000000" {
		t.Errorf("logind delays a shutdown by %s, want 30 s for pods and 25 s to leave Services", limit)
	}
	if err := s.Reboot(t.Context()); err != nil {
		t.Fatal(err)
	}
	plain, plainStopped := shutdownTime(t, s, "plain.stopping"), shutdownTime(t, s, "plain.stopped")
	critical, criticalStopped := shutdownTime(t, s, "critical.stopping"), shutdownTime(t, s, "critical.stopped")
	if plainStopped < plain+3 || critical < plainStopped || criticalStopped < critical+3 {
		t.Errorf("the plain pod stopped from %d to %d, the critical one from %d to %d; want one after the other, 3 s each", plain, plainStopped, critical, criticalStopped)
	}
	stopped := s.MustShell(t, "journalctl --boot=-1 --unit=kelp --output=json --no-pager | grep '\"JOB_TYPE\":\"stop\"' | sed -E 's/.*\"__REALTIME_TIMESTAMP\":\"([0-9]{10}).*/\\1/' | head -1")
	if at, err := strconv.Atoi(stopped); err != nil || at < criticalStopped {
		t.Errorf("kelp was stopped at %s, the last pod at %d (%v)", stopped, criticalStopped, err)
	}
	s.MustStartKelp(t)
}

// shutdownByPriority gives pods of each range of priorities their own time to stop.
const shutdownByPriority = `apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
shutdownGracePeriodByPodPriority:
- {priority: 0, shutdownGracePeriodSeconds: 30}
- {priority: 1000, shutdownGracePeriodSeconds: 30}
- {priority: 2000000000, shutdownGracePeriodSeconds: 30}
`

// priorityPods are the names of pods that a reboot stops one after the other.
var priorityPods = []string{"plain", "important", "critical"}

// startPriorityPods starts these pods. The kubelet must have the configuration shutdownByPriority.
func startPriorityPods(t *testing.T, s *scenario.Server) {
	t.Helper()
	hosts.Eventually(t, scenario.Soon, "the kubelet delays shutdowns", func(ctx context.Context) error {
		out, err := s.Run(ctx, "systemd-inhibit", "--list", "--no-legend")
		if err == nil && !strings.Contains(out, "kubelet") {
			err = errors.New(out)
		}
		return err
	})
	s.MustKubectl(t, "create", "priorityclass", "important", "--value=1000")
	for i, class := range []string{`""`, "important", "system-node-critical"} {
		s.Apply(t, fmt.Sprintf(slowPod, priorityPods[i], class, 1))
	}
	for _, name := range priorityPods {
		s.AwaitPodNamed(t, "kube-system", name, scenario.PodUp)
	}
}

// checkShutdownOrder checks the order in which a reboot has stopped the pods.
func checkShutdownOrder(t *testing.T, s *scenario.Server) {
	t.Helper()
	last := 0
	for _, name := range priorityPods {
		stopping, stopped := shutdownTime(t, s, name+".stopping"), shutdownTime(t, s, name+".stopped")
		if stopping < last || stopped < stopping+1 {
			t.Errorf("pod %s stopped from %d to %d, the previous one until %d", name, stopping, stopped, last)
		}
		last = stopped
	}
}

// guideContainerd checks containerd after a restart with the guide's complete configuration.
func guideContainerd(t *testing.T, s *scenario.Server) {
	info := s.MustShell(t, "kelp crictl info")
	for _, want := range []string{`"SystemdCgroup": true`, `"defaultRuntimeName": "runc"`} {
		if !strings.Contains(info, want) {
			t.Errorf("the configuration of containerd does not contain %s:\n%s", want, info)
		}
	}
	s.Apply(t, `{apiVersion: v1, kind: Pod, metadata: {name: paused, labels: {app: paused}}, spec: {containers: [{name: c, image: "kelp.local/busybox:v1.35.0", command: [sleep, "1000"]}]}}`)
	pod := s.AwaitPod(t, "default", "app=paused", scenario.PodUp)
	image := s.MustShell(t, "kelp ctr -n k8s.io containers list | grep "+guidePause+" | wc -l")
	if image == "0" {
		t.Errorf("no pod uses the pause image %s", guidePause)
	}
	if cgroup := s.MustShell(t, "cat /proc/$(kelp crictl inspect --output=go-template --template='{{.info.pid}}' $(kelp crictl ps -q --name=c --label io.kubernetes.pod.name="+pod.Name+"))/cgroup"); !strings.Contains(cgroup, "cri-containerd-") || !strings.Contains(cgroup, ".scope") {
		t.Errorf("systemd does not manage the cgroup of the container:\n%s", cgroup)
	}
}
