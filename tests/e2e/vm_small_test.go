//go:build vm

package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/vm"
)

// vmSite is a site with five pods.
const vmSite = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: site, namespace: default}
spec:
  replicas: 5
  selector: {matchLabels: {app: site}}
  template:
    metadata: {labels: {app: site}}
    spec:
      containers: [{name: web, image: "example.test/web:1", imagePullPolicy: Never}]
---
apiVersion: v1
kind: Service
metadata: {name: site, namespace: default}
spec: {selector: {app: site}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: site, namespace: default}
spec:
  defaultBackend: {service: {name: site, port: {number: 80}}}
`

// vmVisits visits the site for two minutes of the machine's clock, in which the kubelet looks for a
// lack of memory twelve times. Then it prints the use of memory.
const vmVisits = `
for ((end = SECONDS + 120; SECONDS < end; )); do
	busybox wget -q -O /dev/null http://10.0.2.15/
	sleep 1
done
megabytes() { echo $(($(grep -m1 "^$1:" "$2" | tr -dc 0-9) / 1024)); }
status=/proc/$(systemctl show -p MainPID --value kelp)/status
echo "memory: machine $(megabytes MemTotal /proc/meminfo) MB, available $(megabytes MemAvailable /proc/meminfo), anonymous $(megabytes AnonPages /proc/meminfo), of it kelp $(megabytes RssAnon $status)"
`

// vmSiteData writes more than the machine can cache: a file of 200 MB, like a database, and 3,000 uploads
// with 200 MB that can be compressed.
const vmSiteData = inVMVolume + `
head -c 200M /dev/urandom >database
mkdir uploads
head -c 150M /dev/urandom | base64 | split -a 4 -b 70000 - uploads/
sync
`

// vmVisitsDuringBackup visits the site until a backup has ended. It fails if a visit or the backup does.
const vmVisitsDuringBackup = `
kelp volume backup files &
backup=$! visits=0 least=
while kill -0 $backup 2>/dev/null; do
	busybox wget -q -O /dev/null http://10.0.2.15/
	available=$(($(grep -m1 ^MemAvailable: /proc/meminfo | tr -dc 0-9) / 1024))
	least=$((available < ${least:-$available} ? available : ${least:-$available})) visits=$((visits + 1))
	sleep 1
done
wait $backup
echo "backup: $visits visits, at least $least MB of memory available"
`

// A server with the default settings serves a site with five pods on a machine with 512 MB and no
// swap, also while it backs up a volume. Nothing is evicted, killed or restarted.
func TestVirtualMachineWith512MB(t *testing.T) {
	needMachine(t)
	files := installFiles(t, kelpBinary(t))
	addWebImage(t, files)
	m := bootMachine(t, vm.Spec{Arch: "amd64", Memory: 512, Files: files})
	m.run("install -D /mnt/web.tar /var/lib/kelp/images/web.tar")
	m.install()
	m.apply(vmSite)
	responders := map[string]bool{}
	m.await("pages of five pods", func(ctx context.Context) error {
		for range 5 {
			page, err := m.visit(ctx, "http", 80)
			if err != nil {
				return err
			}
			responders[page] = true
		}
		if len(responders) != 5 {
			return fmt.Errorf("got the pages %v", responders)
		}
		return nil
	})
	m.passed("five pods respond")
	m.addVolume()
	m.run(vmSiteData)
	m.passed(m.run(vmVisitsDuringBackup))
	m.passed(m.run(vmVisits))
	m.check("grep oom_kill /proc/vmstat", "oom_kill 0")
	m.check("systemctl show --value -p NRestarts kelp", "0")
	if events := m.kubectl("get", "events", "-A", "-o=jsonpath={.items[*].reason}"); strings.Contains(events, "Evict") || strings.Contains(events, "InsufficientMemory") {
		t.Errorf("the kubelet lacked memory: %s", events)
	}
	if restarts := m.kubectl("get", "pods", "-A", "-o=jsonpath={.items[*].status.containerStatuses[*].restartCount}"); restarts != "0 0 0 0 0 0 0 0" {
		t.Errorf("the restarts of the site, the pod with the volume, the gateway and CoreDNS are %s", restarts)
	}
}
