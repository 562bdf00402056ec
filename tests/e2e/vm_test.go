//go:build vm

package e2e

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/vm"
)

// vmPods are a pod that stays within its memory limit and one that exceeds it.
const vmPods = `
apiVersion: v1
kind: Pod
metadata: {name: fits}
spec:
  containers:
  - {name: web, image: "example.test/web:1", imagePullPolicy: Never, resources: {limits: {memory: 64Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: greedy}
spec:
  restartPolicy: Never
  containers:
  - {name: web, image: "example.test/web:1", imagePullPolicy: Never, args: [eat, "200"], resources: {limits: {memory: 64Mi}}}
`

// vmScript runs at each boot of the machine, after vmPrelude.
const vmScript = `
create_configmap() { # requests can time out here, after the object was created
	kelp kubectl create configmap "$1" || kelp kubectl get configmap "$1"
}
running() { # POD WHEN
	kelp kubectl wait --for=condition=Ready --timeout=10m "pod/$1" || fail "the pod $1 is not ready $2"
}
node_ready() { kelp kubectl get nodes -o 'jsonpath={.items[0].status.conditions[?(@.type=="Ready")].status}'; }
pod() { kelp kubectl get pod "$1" -o "jsonpath={$2}"; }
boot=$(cat /root/boots 2>/dev/null || echo 0)
echo $((boot + 1)) >/root/boots
say "boot $boot"
say "cgroup $(stat -fc %T /sys/fs/cgroup)"
mkdir -p /etc/kelp && echo "disable: [gateway]" >/etc/kelp/config.yaml # the machine is slow
systemctl start kelp || fail "kelp did not start"
say "ready $(cut -d' ' -f1 /proc/uptime)"
if [ "$boot" = 0 ]; then
	# The service account is created after the node.
	until_is "the service account" serviceaccount/default kelp kubectl get serviceaccount default -o name
	retry kelp kubectl apply -f /root/pods.yaml || fail "apply"
	running fits "within its limit"
	say "limits $(find /sys/fs/cgroup -path '*kubepods*' -name memory.max -exec grep -lx 67108864 {} + | wc -l)"
	# The reason can be Error instead of OOMKilled: on a slow machine, the shim may report the exit
	# before the lack of memory.
	until_is "the exit status of the greedy pod" 137 pod greedy .status.containerStatuses[0].state.terminated.exitCode
	say "greedy killed, $(pod greedy .status.containerStatuses[0].state.terminated.reason)"
	say "controllers $(cat /sys/fs/cgroup/kubepods*/cgroup.controllers)"
	modprobe wireguard
	/root/network.test -test.v -test.run=WireGuard | tee /dev/stderr | grep '^--- PASS' >/dev/null || fail "packets through WireGuard"
	say "wireguard"
	# Cut the power right after an acknowledged write.
	sync /root/boots /root
	retry create_configmap durable || fail "create"
	echo b >/proc/sysrq-trigger
else
	until_is "the ConfigMap from before the power failure" configmap/durable kelp kubectl get configmap durable -o name
	until_is "the restarts of the pod" 1 pod fits .status.containerStatuses[0].restartCount
	running fits "after the reboot"
	say "back"
	kelp status --wait --timeout=10m >/dev/null || fail "kelp status --wait"
	process=$(systemctl show -p MainPID --value kelp)
	date -s "+1 hour" >/dev/null
	retry create_configmap after-forward || fail "a write after the clock went forward"
	until_is "the node after the clock went forward" True node_ready
	[ "$(systemctl show -p MainPID --value kelp)" = "$process" ] || fail "kelp has another process than before the clock went forward"
	say "went forward"
	# All certificates expire while kelp is stopped.
	systemctl stop kelp
	date -s "+400 days" >/dev/null
	kelp certificate check && fail "certificates are valid 400 days later"
	systemctl start kelp || fail "kelp did not start with expired certificates"
	until_is "the certificates" "all certificates are valid" kelp certificate check
	running fits "400 days later"
	# The kubelet accepts the new certificate of the API server.
	until_is "the output of logs 400 days later" "" bash -c 'kelp kubectl logs fits >/dev/null 2>&1'
	say "renewed"
	# Tokens and certificates are not valid yet, so kelp restarts.
	date -s "-1 hour" >/dev/null
	until_is "the number of log messages about the clock" 1 bash -c 'journalctl -u kelp -o cat --no-pager | grep -c "clock jumped backwards"'
	# Requests fail while it restarts.
	until_is "a write after the clock jumped" deployment.apps/after-back bash -c 'kelp kubectl create deployment after-back --image=example.test/web:1 -o name 2>/dev/null || kelp kubectl get deployment after-back -o name'
	until_is "the controllers after the clock jumped" 1 kelp kubectl get deployment after-back -o 'jsonpath={.status.replicas}'
	until_is "the node after the clock jumped" True node_ready
	until_is "the restarts of the pod after the clock jumped" 1 pod fits .status.containerStatuses[0].restartCount
	say "went back"
	systemctl poweroff
fi
`

// kelp runs on a machine with another kernel and cgroup version 2, where memory limits and WireGuard
// work. It survives a power failure, a clock that jumps in both directions, and the expiry of all
// certificates.
func TestVirtualMachineWithCgroupV2(t *testing.T) {
	t.Parallel()
	networkTests := filepath.Join(t.TempDir(), "network.test")
	if out, err := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-o", networkTests, "../../pkg/node/network").CombinedOutput(); err != nil {
		t.Fatalf("build the tests of the network: %v\n%s", err, out)
	}
	steps := runMachine(t, vm.Spec{
		Memory: 3072,
		Files:  map[string]string{"/root/network.test": networkTests},
		Texts:  map[string]string{"/root/pods.yaml": vmPods},
	}, vmScript, "boot 0", "cgroup cgroup2fs", "ready ", "limits ", "greedy killed", "wireguard", "boot 1", "back", "went forward", "renewed", "went back")
	if containsStep(steps, "limits 0") {
		t.Errorf("no cgroup has the memory limit of the pod")
	}
}
