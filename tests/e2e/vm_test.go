//go:build vm

package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/vm"
)

// vmPods are a pod that stays within its memory limit and records how it is stopped, one that exceeds
// its limit, and one that asks for runc. Debian's crun runs the first two.
const vmPods = `
apiVersion: v1
kind: Pod
metadata: {name: fits}
spec:
  containers:
  - name: main
    image: kelp.local/busybox:v1.35.0
    command: [sh, -c, "trap 'echo SIGTERM >>/host/stops; exit' TERM; echo started; sleep 99999d & wait"]
    lifecycle: {preStop: {exec: {command: [sh, -c, "echo preStop >>/host/stops"]}}}
    resources: {limits: {memory: 64Mi}}
    volumeMounts: [{name: host, mountPath: /host}]
  volumes: [{name: host, hostPath: {path: /root}}]
---
apiVersion: v1
kind: Pod
metadata: {name: greedy}
spec:
  restartPolicy: Never
  containers:
  - name: main
    image: kelp.local/busybox:v1.35.0
    command: [dd, if=/dev/zero, of=/dev/null, bs=200M, count=1]
    resources: {limits: {memory: 64Mi}}
---
{apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: runc}, handler: runc}
---
apiVersion: v1
kind: Pod
metadata: {name: runc}
spec:
  runtimeClassName: runc
  terminationGracePeriodSeconds: 1
  containers:
  - name: main
    image: kelp.local/busybox:v1.35.0
    command: [sleep, 88888d]
    resources: {limits: {memory: 64Mi}}
`

const restartCount = ".status.containerStatuses[0].restartCount"

// install.sh gives a site on Debian 13, where AppArmor, memory limits and WireGuard work. kelp survives
// a reboot, a power failure, a clock that jumps in both directions, and the expiry of all certificates.
func TestVirtualMachineWithCgroupV2(t *testing.T) {
	needMachine(t)
	files := installFiles(t, kelpBinary(t))
	outside(t, "go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-o", filepath.Join(files, "network.test"), "./pkg/node/network")
	m := bootMachine(t, vm.Spec{Arch: "amd64", Memory: 3072, Files: files})
	m.check("cut -d. -f1 /etc/debian_version; stat -fc %T /sys/fs/cgroup; systemctl is-active systemd-udevd apparmor", "13\ncgroup2fs\nactive\nactive")
	m.install()
	m.applyExample()
	m.apply(vmPods)
	m.awaitExample("https", 443)
	m.checkKernelFeatures()
	m.checkRuntimes()
	m.checkReboot()
	m.checkPowerFailure()
	m.checkClockJumpsForward()
	m.checkCertificatesExpire()
	m.checkClockJumpsBack()
}

func (m *machine) checkKernelFeatures() {
	m.checkConfined("fits")
	// The reason can be Error instead of OOMKilled: on a slow machine, the shim may report the exit
	// before the lack of memory.
	m.awaitField("pod/greedy", ".status.containerStatuses[0].state.terminated.exitCode", "137")
	if out := m.run("modprobe wireguard; /mnt/network.test -test.v -test.run=WireGuard"); !strings.Contains(out, "\n--- PASS") {
		m.t.Errorf("no packets went through WireGuard:\n%s", out)
	}
	m.passed("AppArmor, memory limits and WireGuard")
}

func (m *machine) checkConfined(pod string) {
	m.awaitReady("pod/" + pod)
	const want = "67108864\ncri-containerd.apparmor.d (enforce)"
	if got := m.kubectl("exec", pod, "--", "cat", "/sys/fs/cgroup/memory.max", "/proc/1/attr/current"); got != want {
		m.t.Errorf("the memory limit and the AppArmor profile of %s are %q, want %q", pod, got, want)
	}
}

// checkRuntimes checks that runc runs the two containers of its pod, below a shim that has no others. crun puts
// its containers into a cgroup below their scope, where the kubelet must still find their statistics.
func (m *machine) checkRuntimes() {
	m.checkConfined("runc")
	m.check("kelp status --components | grep -c 'pods start with crun'", "1")
	const summary = `kelp kubectl get --raw /api/v1/nodes/$(hostname)/proxy/metrics/resource`
	m.check(summary+` | grep -c '^container_memory_working_set_bytes{.*pod="fits"} [1-9]'`, "1")
	const bundles = `$(grep -l 'sandbox-name":"runc"' /run/kelp/containerd/*.task/k8s.io/*/config.json | xargs dirname)`
	m.check(`for b in `+bundles+`; do basename $(cat $b/runtime); done`, "runc\nrunc")
	m.check(`basename $(cat /run/kelp/containerd/*.task/k8s.io/$(kelp crictl ps -q --label=io.kubernetes.pod.name=fits)/runtime)`, "crun")
	m.check(`for b in `+bundles+`; do
	shim=$(grep PPid /proc/$(cat $b/init.pid)/status)
	grep -sx "$shim" /proc/[0-9]*/status | wc -l || true
done`, "2\n2")
	m.kubectl("delete", "pod/runc")
	m.passed(m.run("crun --version | grep 'crun version'"))
}

// checkReboot checks that the kubelet stops the pods, and that systemd has to kill nothing.
func (m *machine) checkReboot() {
	m.rebootWith("systemctl reboot")
	m.check("cat /root/stops", "preStop\nSIGTERM")
	journal := m.run("journalctl --boot=-1 --output=cat _PID=1 + _TRANSPORT=kernel + _TRANSPORT=audit")
	if !strings.Contains(journal, "kelp.service: Deactivated successfully") {
		m.t.Errorf("kelp did not stop cleanly:\n%s", m.run("journalctl --boot=-1 --output=cat --unit=kelp --lines=100"))
	}
	for line := range strings.Lines(journal) {
		for _, fault := range []string{"timed out. Killing", "Failed unmounting", `apparmor="DENIED"`} {
			if strings.Contains(line, fault) {
				m.t.Errorf("the journal of the first boot has: %s", line)
			}
		}
	}
	m.awaitExample("https", 443)
	m.awaitField("pod/fits", restartCount, "1")
}

// checkPowerFailure cuts the power right after an acknowledged write.
func (m *machine) checkPowerFailure() {
	m.apply("---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: durable}}")
	m.rebootWith("echo b >/proc/sysrq-trigger")
	m.run("systemctl start kelp; kelp status --wait --timeout=15m")
	if m.kubectl("get", "configmap/durable", "--ignore-not-found") == "" {
		m.t.Error("the write before the power failure is lost")
	}
	m.awaitField("pod/fits", restartCount, "2")
	m.awaitReady("pod/fits")
	m.awaitExample("https", 443)
}

func (m *machine) checkClockJumpsForward() {
	const mainPID = "systemctl show --value -p MainPID kelp"
	process := m.run(mainPID + `; date -s "+1 hour" >/dev/null`)
	m.apply("---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: after-forward}}")
	m.awaitReady("node/vm")
	m.check(mainPID, process)
	m.passed("the clock jumped forward")
}

// checkCertificatesExpire lets all certificates expire while kelp is stopped.
func (m *machine) checkCertificatesExpire() {
	m.check(`systemctl stop kelp; date -s "+400 days" >/dev/null; kelp certificate check >/dev/null 2>&1 || echo expired`, "expired")
	m.check("systemctl start kelp; until kelp certificate check >checked 2>&1; do sleep 5; done; cat checked", "all certificates are valid")
	// The kubelet accepts the new certificate of the API server.
	m.check("until kelp kubectl logs fits 2>/dev/null; do sleep 5; done", "started")
	// Outside of the machine, that certificate is not valid yet.
	m.useKubeconfig(m.run("sed 's/certificate-authority.*/insecure-skip-tls-verify: true/' /etc/kelp/kubeconfig.yaml"))
	m.awaitReady("pod/fits")
	m.passed("renewed the certificates")
}

// checkClockJumpsBack checks that kelp restarts, because its tokens are not valid yet.
func (m *machine) checkClockJumpsBack() {
	const messages = `journalctl -u kelp -o cat | grep -c "clock jumped backwards"`
	m.check(`date -s "-1 hour" >/dev/null; until `+messages+" >/dev/null; do sleep 2; done; "+messages, "1")
	m.kubectl("scale", "deployment/demo", "--replicas=2")
	m.awaitField("deployment/demo", ".status.replicas", "2")
	m.awaitReady("node/vm")
	m.awaitField("pod/fits", restartCount, "2")
	m.passed("the clock jumped back")
}
