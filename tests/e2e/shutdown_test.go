//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// recordingPod appends its starts and its preStop hooks to a file in an emptyDir. The arguments are its
// name and more of its spec.
const recordingPod = `apiVersion: v1
kind: Pod
metadata: {name: %[1]s, namespace: default}
spec:
  %[2]s
  volumes: [{name: out, emptyDir: {}}]
  containers:
  - name: %[1]s
    image: kelp.local/busybox:v1.35.0
    command: [sh, -c, 'trap "exit 1" TERM; printf start, >>/out/log; sleep 9999 & wait']
    lifecycle: {preStop: {exec: {command: [sh, -c, 'printf hook, >>/out/log']}}}
    volumeMounts: [{name: out, mountPath: /out}]
`

// awaitRecord waits until a recordingPod runs on a host, and has a text in its file.
func awaitRecord(t *testing.T, s *scenario.Server, pod, want string) {
	t.Helper()
	s.AwaitOutputWithin(t, scenario.PodUp, "kelp crictl exec $(kelp crictl ps -q --name="+pod+") cat /out/log", want)
}

func rebootWithKelp(t *testing.T, s *scenario.Server) {
	t.Helper()
	if err := s.Reboot(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.MustShell(t, "systemctl start --no-block kelp") // without a server, the start does not complete
}

func TestShutdownStopsPodsInOrder(t *testing.T) {
	scenario.NeedHosts(t, 2)
	s := scenario.OwnServer(t, scenario.SpecNamed("stop-server"), "")
	s.MustShell(t, "systemctl mask -q --now systemd-logind") // kelp starts without it
	s.MustStartKelp(t)
	s.AwaitLog(t, scenario.Soon, "systemd-logind is not available")

	agent := scenario.OwnHost(t, scenario.SpecNamed("stop-agent"), "agent", scenario.AgentConfig(s, s.AgentToken(t)))
	agent.MustWriteFile(t, "/etc/systemd/logind.conf.d/unattended-upgrades-logind-maxdelay.conf", "[Login]\nInhibitDelayMaxSec=30\n")
	agent.MustStartKelp(t)
	agent.AwaitOutput(t, "busctl get-property org.freedesktop.login1 /org/freedesktop/login1 org.freedesktop.login1.Manager InhibitDelayMaxUSec", "t 130000000")
	agent.MustWriteFile(t, "/var/lib/kelp/agent/static-pods/static.yaml", fmt.Sprintf(recordingPod, "static", ""))
	s.Apply(t, fmt.Sprintf(recordingPod, "bare", "nodeName: "+agent.Name))
	s.Apply(t, fmt.Sprintf(recordingPod, "once", "restartPolicy: Never\n  nodeName: "+agent.Name))
	for _, pod := range []string{"static", "bare", "once"} {
		awaitRecord(t, agent, pod, "start,")
	}
	agent.MustShell(t, "systemctl restart kelp") // adds nothing to the records

	// logind cancels a shutdown when systemd refuses it.
	agent.MustWriteFile(t, "/run/systemd/system/poweroff.target.d/refuse.conf", "[Unit]\nRefuseManualStart=yes\n")
	agent.MustShell(t, "systemctl daemon-reload; systemctl poweroff")
	awaitRecord(t, agent, "bare", "start,hook,start,")
	awaitRecord(t, agent, "static", "start,hook,start,")
	if !strings.Contains(agent.Log(t), "removed node from its Services") {
		t.Error("the agent did not leave its Services")
	}
	s.AwaitOutput(t, `kelp kubectl get pod once -o 'jsonpath={.status.phase} {.status.conditions[?(@.type=="DisruptionTarget")].status}'`, "Failed True")

	s.MustStopKelp(t)
	rebootWithKelp(t, agent)
	awaitRecord(t, agent, "static", "start,hook,start,hook,start,")
	agent.AwaitComponentError(t, "kubelet", "waiting for a server")
	agent.AwaitOutput(t, "cat /proc/sys/net/ipv4/ip_forward", "1")
	s.MustStartKelp(t)
	awaitRecord(t, agent, "bare", "start,hook,start,hook,start,")
}
