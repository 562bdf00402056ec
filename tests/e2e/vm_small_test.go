//go:build vm

package e2e

import (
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

// vmSmallScript visits the site for two minutes of the machine's clock, in which the kubelet looks
// for a lack of memory twelve times.
const vmSmallScript = `
visit() { busybox wget -q -O - http://10.0.2.15/; }
responders() { for _ in {1..25}; do visit || return; done | sort -u | wc -l; }
megabytes() { echo $(($(grep -m1 "^$1:" "$2" | tr -dc 0-9) / 1024)); }
systemctl start kelp || fail "kelp did not start"
say "ready $(cut -d' ' -f1 /proc/uptime)"
until_is "the number of the site's pods" 5 responders
say "site $(cut -d' ' -f1 /proc/uptime)"
for ((end = SECONDS + 120; SECONDS < end; )); do
	visit >/dev/null || fail "a visit of the site"
	sleep 1
done
status=/proc/$(systemctl show -p MainPID --value kelp)/status
say "memory: machine $(megabytes MemTotal /proc/meminfo) MB, available $(megabytes MemAvailable /proc/meminfo), anonymous $(megabytes AnonPages /proc/meminfo), of it kelp $(megabytes RssAnon $status)"
grep -qx 'oom_kill 0' /proc/vmstat || fail "the kernel has killed a process"
[ "$(systemctl show -p NRestarts --value kelp)" = 0 ] || fail "kelp has restarted"
events=$(kelp kubectl get events -A -o 'jsonpath={.items[*].reason}') || fail "list events"
case $events in *Evict* | *InsufficientMemory*) fail "the kubelet lacked memory: $events" ;; esac
restarts=$(kelp kubectl get pods -A -o 'jsonpath={.items[*].status.containerStatuses[*].restartCount}')
[ "$restarts" = "0 0 0 0 0 0 0" ] || fail "the restarts of the site, the gateway and CoreDNS are $restarts"
say "no evictions"
systemctl poweroff -ff
`

// A server with the default settings serves a site with five pods on a machine with 512 MB and no
// swap. Nothing is evicted, killed or restarted.
func TestVirtualMachineWith512MB(t *testing.T) {
	t.Parallel()
	runMachine(t, vm.Spec{
		Memory: 512,
		Files:  map[string]string{},
		Texts:  map[string]string{"/var/lib/kelp/server/manifests/site.yaml": vmSite},
	}, vmSmallScript, "ready ", "site ", "memory: ", "no evictions")
}
