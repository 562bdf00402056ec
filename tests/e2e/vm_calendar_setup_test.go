//go:build vm

package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/tests/internal/vm"
)

// calendarConfig schedules snapshots at night. The date moves from noon to noon, so each step misses one.
const calendarConfig = `
components: {disable: [helm, metrics-server]}
gateway: {acme: {email: admin@example.com, server: "https://localhost:14000/dir", caFile: /mnt/ca.crt}}
snapshots: {schedule: "0 3 * * *", volumes: true, retain: %d, keepMonthly: %d}
`

// calendarPebble configures an ACME server whose certificates last 90 days.
const calendarPebble = `{"pebble": {
  "listenAddress": "127.0.0.1:14000", "managementListenAddress": "127.0.0.1:15000", "certificate": "/mnt/pebble.crt", "privateKey": "/mnt/pebble.key",
  "httpPort": 80, "tlsPort": 443, "keyAlgorithm": "ecdsa", "profiles": {"default": {"description": "default", "validityPeriod": 7776000}}
}}`

const calendarHost = `echo 10.0.2.15 demo.example.com >>/etc/hosts
systemd-run -q --unit=acme -E PEBBLE_VA_NOSLEEP=1 -E PEBBLE_WFE_NONCEREJECT=0 /mnt/pebble -config /mnt/pebble.json
install -D /mnt/config.yaml /etc/kelp/config.yaml`

// calendarApplications are a second name for the example, with a certificate of the internal CA, and a pod
// whose backup fails if a file in its volume says so.
const calendarApplications = `
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: intranet, annotations: {kelp.io/certificates: internal}}
spec:
  rules:
  - host: intranet.example.com
    http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: demo, port: {number: 80}}}}]}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Mi}}}
---
apiVersion: v1
kind: Pod
metadata:
  name: writer
  annotations: {backup.kelp.io/freeze: "false", backup.kelp.io/pre-command: grep works /data/backup}
spec:
  containers:
  - name: main
    image: kelp.local/busybox:v1.35.0
    command: [sleep, 9999d]
    volumeMounts: [{name: data, mountPath: /data}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
`

// setUpCalendar returns a server with two sites and a volume, at noon of the next day.
func setUpCalendar(t *testing.T) *calendar {
	const day = 24 * time.Hour
	c := &calendar{date: time.Now().UTC().Truncate(day).Add(day + day/2)}
	c.machine = bootMachine(t, vm.Spec{Arch: "amd64", Memory: 2048, Files: calendarFiles(t)})
	c.moveDate(0)
	c.run(calendarHost)
	c.install()
	c.copyKubeconfig()
	c.applyExample()
	c.apply(calendarApplications)
	c.awaitReady("pod/writer")
	c.awaitExample("https", 443)
	c.findEndpoints()
	c.checkRenewals()
	if t.Failed() {
		t.FailNow()
	}
	c.passed("set up")
	return c
}

// calendarFiles returns a directory with kelp, the ACME server and their settings.
func calendarFiles(t *testing.T) string {
	dir := installFiles(t, kelpBinary(t))
	outside(t, "env", "CGO_ENABLED=0", "go", "build", "-C", "scripts/modules/pebble", "-ldflags=-s -w",
		"-o", filepath.Join(dir, "pebble"), "github.com/letsencrypt/pebble/v2/cmd/pebble")
	ca, err := pki.NewCA("acme", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	serving, err := ca.IssueServing(time.Now(), 2*365*24*time.Hour, "localhost")
	if err != nil {
		t.Fatal(err)
	}
	write := func(name string, content []byte) error { return os.WriteFile(filepath.Join(dir, name), content, 0o600) }
	err = errors.Join(
		write("ca.crt", ca.Cert),
		write("pebble.crt", serving.Cert),
		write("pebble.key", serving.Key),
		write("pebble.json", []byte(calendarPebble)),
		write("config.yaml", fmt.Appendf(nil, calendarConfig, calendarRetain, calendarMonthly)),
	)
	if err != nil {
		t.Fatal(err)
	}
	return dir
}
