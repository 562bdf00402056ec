//go:build vm

package e2e

import (
	"strconv"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/vm"
)

// vmLAN adds an interface that networkd manages, with a visitor's network namespace at its other end.
// It also starts Debian's firewall, each restart of which removes all rules.
const vmLAN = `printf '%s\n' '[Match]' 'Name=lan' '[Network]' 'Address=192.0.2.1/24' >/etc/systemd/network/lan.network
networkctl reload
ip netns add visitor
ip link add lan type veth peer name eth0 netns visitor
ip -n visitor address add 192.0.2.2/24 dev eth0
ip -n visitor link set eth0 up
systemctl enable --quiet --now nftables
mkdir /etc/kelp
echo '{network: {loadBalancerAddresses: [192.0.2.80]}, components: {disable: [helm, metrics-server]}}' >/etc/kelp/config.yaml`

// vmWriter fetches the site by the name of its Service, and writes the time of each success to a volume.
const vmWriter = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: ledger}
spec: {accessModes: [ReadWriteOncePod], resources: {requests: {storage: 10Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: writer}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: main
    image: kelp.local/busybox:v1.35.0
    command:
    - sh
    - -c
    - 'me=$(cat /proc/sys/kernel/random/uuid); while sleep 1; do timeout 2 wget -qO /dev/null http://demo && echo $(cat /proc/uptime) $me >>/data/times && sync /data/times; done'
    resources: {limits: {memory: 64Mi, cpu: 500m}}
    volumeMounts: [{name: data, mountPath: /data}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: ledger}}]
`

// vmVisitor records the time of each page. It asks anew each time which machine has the floating address.
const vmVisitor = `systemd-run --quiet --property=NetworkNamespacePath=/run/netns/visitor busybox sh -c 'while sleep 1; do
	ip neigh flush dev eth0 >/dev/null 2>&1
	timeout 2 wget -qO /dev/null http://192.0.2.80 && cat /proc/uptime >>/root/visits
done'`

const (
	vmVisitTimes = "/root/visits"
	vmWriteTimes = "/var/lib/kelp/storage/*_ledger/times"
)

// vmContainers prints the first process of each container, with its cgroup and the limits of that.
const vmContainers = `for file in /run/kelp/containerd/*.task/k8s.io/*/init.pid; do
	cgroup=$(cut -d: -f3 /proc/$(<$file)/cgroup)
	echo $(<$file) ${cgroup##*/} $(cat /sys/fs/cgroup$cgroup/{memory.max,cpu.max,cpu.weight,pids.max})
done`

// longestOutage is in seconds of the machine's clock. That counts instructions, so other tests do not
// make an outage longer.
const longestOutage = 10

// Updates of the host's packages and restarts of its services interrupt a visitor and a writer at most
// briefly. Containers keep their processes and limits, also when kelp restarts afterwards.
func TestVirtualMachineIsUpdated(t *testing.T) {
	needMachine(t)
	spec := vm.Spec{Arch: "amd64", Memory: 3072, Files: installFiles(t, kelpBinary(t))}
	spec.System = outside(t, "scripts/vmdisk", spec.Arch, "installed")
	m := bootMachine(t, spec)
	m.run(vmLAN)
	m.install()
	m.applyExample()
	m.apply(vmWriter)
	m.kubectl("-n", "kelp-gateway", "patch", "service", "gateway", "-p", `{"spec": {"loadBalancerIP": "192.0.2.80"}}`)
	m.awaitReady("pod/writer")
	m.run(vmVisitor)
	m.awaitVisitAndWrite()
	const mainPID = "systemctl show --value -p MainPID kelp"
	kelp := m.run(mainPID)
	containers := m.run(vmContainers)
	m.passed(containers)

	for _, name := range []string{"systemd", "libc6", "dbus", "nftables", "iptables", "ca-certificates"} {
		m.passed(m.run("DEBIAN_FRONTEND=noninteractive dpkg --install /var/cache/debs/" + name + "_*.deb"))
	}
	m.passed(m.run("journalctl --output=cat _PID=1 | grep Reexecuting"))
	for _, name := range []string{"systemd-networkd", "systemd-resolved", "systemd-udevd", "systemd-journald", "nftables"} {
		m.run("systemctl restart " + name)
		m.awaitVisitAndWrite()
		m.passed("restarted " + name)
	}
	m.check(mainPID, kelp)
	m.check(vmContainers, containers)
	m.check("ip -o address show dev lan | grep -c 192.0.2.80/32", "1")
	m.check("systemd-inhibit --list --no-legend | grep -c kubelet", "1")
	m.checkInExample("mknod /dev/disk b 254 0; head -c1 /dev/disk 2>&1 | grep -o 'not permitted'; head -c1 /dev/zero | wc -c", "not permitted\n1")
	m.checkOutages()
	m.checkNewPodRuns()

	containers = m.run(vmContainers)
	m.run("systemctl restart kelp")
	m.awaitVisitAndWrite()
	m.check(vmContainers, containers)
	m.check("cut -d' ' -f3 "+vmWriteTimes+" | sort -u | wc -l", "1")
	m.passed("restarted kelp")
}

// awaitVisitAndWrite waits for two more successes of each, because the first can have begun earlier.
func (m *machine) awaitVisitAndWrite() {
	m.t.Helper()
	m.run(`count() { cat $1 2>/dev/null | wc -l; }
for file in '` + vmVisitTimes + `' '` + vmWriteTimes + `'; do
	wanted=$(($(count "$file") + 2))
	until (($(count "$file") >= wanted)); do sleep 1; ((SECONDS < 120)); done
done`)
}

func (m *machine) checkOutages() {
	for _, file := range []string{vmVisitTimes, vmWriteTimes} {
		out := m.run(`awk 'NR > 1 && $1 - last > most { most = $1 - last } { last = $1 } END { print most }' ` + file)
		seconds, err := strconv.ParseFloat(out, 64)
		if err != nil || seconds > longestOutage {
			m.t.Errorf("%s has a gap of %q seconds", file, out)
		}
		m.passed("the longest gap in " + file + " has " + out + " s")
	}
}

// checkNewPodRuns shows that the kubelet still reaches systemd, which creates the cgroups of pods.
func (m *machine) checkNewPodRuns() {
	m.kubectl("scale", "deployment/demo", "--replicas=2")
	m.awaitField("deployment/demo", ".status.readyReplicas", "2")
}
