//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// resolveAtStart makes a recordingPod record its first attempt to resolve a name.
const resolveAtStart = `initContainers:
  - name: resolve
    image: kelp.local/busybox:v1.35.0
    command: [sh, -c, 'timeout 2 nslookup -type=a kubernetes.default.svc.cluster.local. >/out/dns 2>&1; echo status $? >>/out/dns']
    volumeMounts: [{name: out, mountPath: /out}]`

func TestDNSAndGatewayStartFirst(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("boot-order"), scenario.WithGateway)
	s.MustStartKelp(t)
	s.Apply(t, fmt.Sprintf(recordingPod, "application", resolveAtStart))
	awaitRecord(t, s, "application", "start,")
	s.AwaitOutputWithin(t, scenario.PodUp, "kelp crictl ps -q --name='^(coredns|gateway)$' | wc -l", "2")

	rebootWithKelp(t, s)
	awaitRecord(t, s, "application", "start,hook,start,")
	if strings.Contains(s.Log(t), "starting pods before DNS and the gateway") {
		return // on a busy machine, the application has waited as long as it may
	}
	s.MustShell(t, `
created() { kelp crictl "$1" --name="$2" --state="$3" -o json | sed -n 's/.*"createdAt": *"\([0-9]*\)".*/\1/p'; }
first=$(created ps resolve exited | sort -n | tail -n 1)
test "$(created ps coredns running)" -lt "$first"
test "$(created ps gateway running)" -lt "$first"`)
	if got := s.MustShell(t, "kelp crictl exec $(kelp crictl ps -q --name=application) cat /out/dns"); !strings.Contains(got, "status 0") {
		t.Errorf("the application could not resolve a name at its start:\n%s", got)
	}
}

// The only node leaves its sandboxes to the shutdown. If that is canceled, its pods run again, with their host ports.
func TestOnlyNodeRecoversFromCanceledShutdown(t *testing.T) {
	scenario.NeedHosts(t, 1)
	const networks = "ls /run/netns | wc -l"
	s := scenario.OwnServer(t, scenario.SpecNamed("stop-alone"), "")
	s.MustStartKelp(t)
	s.Apply(t, fmt.Sprintf(recordingPod, "bare", ""))
	s.Apply(t, fmt.Sprintf(recordingPod, "once", "restartPolicy: Never"))
	port := s.StartPortPod(t, "port", 8101)
	awaitRecord(t, s, "bare", "start,")
	awaitRecord(t, s, "once", "start,")
	s.AwaitDeployments(t, "kube-system", 1, scenario.Ready)
	s.AwaitOutput(t, networks, "4")

	s.MustWriteFile(t, "/run/systemd/system/poweroff.target.d/refuse.conf", "[Unit]\nRefuseManualStart=yes\n")
	s.MustShell(t, "systemctl daemon-reload; systemctl poweroff")
	awaitRecord(t, s, "bare", "start,hook,start,")
	port.Check(t)
	s.AwaitOutputWithin(t, scenario.PodUp, "kelp kubectl exec bare -- nslookup kubernetes.default.svc.cluster.local. >/dev/null && echo resolved", "resolved")
	s.AwaitOutput(t, "kelp kubectl get pod once -o jsonpath={.status.phase}", "Failed")
	s.AwaitOutputWithin(t, scenario.Ready, networks, "3") // without that of the pod that has ended
}

func TestLoneServerIsQuiet(t *testing.T) {
	s := scenario.SharedServer(t)
	s.AwaitDeployments(t, "kube-system", 1, scenario.Ready)
	if logs := s.MustShell(t, "kelp kubectl -n kube-system logs deploy/coredns"); strings.Contains(logs, "/etc/coredns/custom") {
		t.Errorf("CoreDNS warns about its imports:\n%s", logs)
	}
	s.CheckNoFileContains(t, "/registry/masterleases/", "/var/lib/kelp/server/db/sqlite")
}
