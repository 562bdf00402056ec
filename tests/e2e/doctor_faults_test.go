//go:build e2e

package e2e

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// reissue replaces a CA or client certificate with one of the same key that is valid in another
// period, relative to now.
func reissue(t *testing.T, s *scenario.Server, name string, from, until time.Duration) {
	t.Helper()
	old := s.KeyPair(t, name)
	ca := old
	if !old.Leaf.IsCA {
		ca = s.KeyPair(t, "client-ca")
	}
	c := *old.Leaf
	c.NotBefore, c.NotAfter = time.Now().Add(from), time.Now().Add(until)
	der, err := x509.CreateCertificate(rand.Reader, &c, ca.Leaf, c.PublicKey, ca.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	s.MustWriteFile(t, scenario.TLSDir+name+".crt", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})))
	s.MustShell(t, "chmod 600 "+scenario.TLSDir+name+".crt")
}

// checkInvalidCertificates creates expiring, expired, damaged and mismatched certificates, and some
// that are not valid yet, while kelp is stopped. The commands that the doctor suggests fix them.
func checkInvalidCertificates(t *testing.T, s *scenario.Server) {
	s.MustShell(t, "cd "+scenario.TLSDir+"; cp -p client-ca.crt client-ca.kept")
	reissue(t, s, "client-ca", -time.Hour, 100*24*time.Hour-time.Hour)
	s.AwaitDiagnosis(t, scenario.Soon, "warning", "certificates: CA client-ca expires in 99 days", "CAs are not rotated automatically", "kelp certificate rotate-ca")
	reissue(t, s, "client-ca", -100*time.Hour, -50*time.Hour)
	s.AwaitDiagnosis(t, scenario.Soon, "problem", "certificates: CA client-ca expired 3 days ago", "kelp certificate rotate-ca")
	s.MustShell(t, "cd "+scenario.TLSDir+"; cp -p client-ca.kept client-ca.crt")
	reissue(t, s, "controller-manager", -100*time.Hour, -50*time.Hour)
	reissue(t, s, "admin", time.Hour, 100*24*time.Hour)
	s.MustShell(t, "cd "+scenario.TLSDir+"; truncate -s 100 apiserver.crt; cp scheduler.key kelp.key; truncate -s 100 client-ca.crt")
	s.AwaitDiagnoses(t, scenario.Soon, "problem",
		[]string{"certificates: CA client-ca: ", "client-ca.crt: contains no certificate; restore it from a backup"},
		[]string{"certificates: certificate controller-manager expired 3 days ago", "kelp is not running", "kelp certificate rotate controller-manager"},
		[]string{"certificates: certificate admin is not valid before ", "the clock of this machine is behind", "timedatectl"},
		[]string{"certificates: certificate apiserver is damaged", "apiserver.crt: contains no certificate", "kelp certificate rotate apiserver"},
		[]string{"certificates: certificate kelp is damaged", "kelp.key does not match certificate ", "kelp certificate rotate kelp"})
	s.MustShell(t, "mv "+scenario.TLSDir+"client-ca.kept "+scenario.TLSDir+"client-ca.crt; "+hosts.KelpPath+" certificate rotate controller-manager admin apiserver kelp scheduler")
	s.AwaitDiagnosis(t, scenario.Soon, "good", "certificates: next expiry: ")
}

func TestDoctorReportsHangingKelp(t *testing.T) {
	s := scenario.SharedServer(t)
	resume := s.PauseKelp(t)
	d := s.AwaitDiagnoses(t, 2*scenario.Soon, "problem",
		[]string{"kelp: kelp does not respond on its status socket: ", "the systemd unit is active, but the process does not respond", "systemctl restart kelp"},
		[]string{"api: the API server is unreachable", "kelp is running but does not respond", "solve the problem of kelp first"})
	if !d.Contains("unknown", "datastore: not checked: kelp is running but does not respond") {
		t.Errorf("want the datastore as not checked, got %+v", d)
	}
	s.MustShell(t, "systemctl restart kelp")
	resume() // enables the watchdog
	s.AwaitNoProblem(t, scenario.Ready, "api")
}

func TestDoctorReportsOldKubelet(t *testing.T) {
	s := scenario.SharedServer(t)
	s.Apply(t, "{apiVersion: v1, kind: Node, metadata: {name: older}}")
	defer s.MustKubectl(t, "delete", "node", "older")
	s.MustKubectl(t, "patch", "node", "older", "--subresource=status", "--type=merge", "--patch", `{"status": {"nodeInfo": {"kubeletVersion": "v1.33.1"}}}`)
	s.AwaitDiagnoses(t, scenario.Soon, "problem",
		[]string{"nodes: node older runs v1.33.1, which is too old for ", "a kubelet may be at most three minor versions older", "upgrade older"},
		[]string{"nodes: node older is not ready", "on older: kelp doctor"})
}

// highEvictionThresholds are higher than what any machine has free. The one for process IDs is a
// number, because a percentage cannot be high enough.
const highEvictionThresholds = `apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
evictionHard: {memory.available: "99%", nodefs.available: "99%", pid.available: "999999999"}
`

// blockingWebhook rejects all writes, because its Service does not exist.
const blockingWebhook = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: guard}
webhooks:
- name: all.guard.test
  admissionReviewVersions: [v1]
  sideEffects: None
  failurePolicy: Fail
  clientConfig: {service: {namespace: guard, name: guard}}
  rules: [{apiGroups: ["*"], apiVersions: ["*"], operations: ["*"], resources: ["*/*"]}]
`

// The test also covers a large database and old snapshots.
func TestDoctorReportsNodePressure(t *testing.T) {
	scenario.NeedHosts(t, 1)
	scenario.CheckAdvice(t)
	s := scenario.OwnServer(t, scenario.SpecNamed("pressed"), "")
	const file = "/etc/kelp/kubelet.conf.d/10-keep-all.conf"
	s.MustShell(t, "mkdir -p /etc/kelp/kubelet.conf.d")
	s.MustWriteFile(t, file, highEvictionThresholds)
	s.MustStartKelp(t)
	d := s.AwaitDiagnoses(t, 2*scenario.Soon, "problem",
		[]string{"nodes: node pressed has MemoryPressure: it evicts pods and accepts no new ones", "kelp kubectl top pods"},
		[]string{"nodes: node pressed has DiskPressure", "df -h"},
		[]string{"nodes: node pressed has PIDPressure", "ps -eLf"})
	s.AdviceFor(d, "problem", "has DiskPressure").Follow(t, "rmi")
	description := s.SaveSnapshot(t, "old") + ".json"
	s.MustShell(t, "rm "+file+`; systemctl stop kelp; sed -i 's/"created": *"[^"]*"/"created":"'$(date -u -d '3 days ago' +%FT%TZ)'"/' `+description)
	s.MustStartKelp(t)
	s.AwaitNoProblem(t, scenario.Ready, "nodes")
	s.AwaitDiagnosis(t, scenario.Soon, "warning", "snapshots: the newest valid snapshot is 3d", "kelp snapshot save").Follow(t, "save")
	s.AwaitNoProblem(t, scenario.Soon, "snapshots")

	s.Apply(t, blockingWebhook)
	s.AwaitDiagnosis(t, scenario.Soon, "problem", "admission: webhook all.guard.test blocks writes of all resources", "Service guard/guard does not exist, and the ValidatingWebhookConfiguration guard calls it", "kelp kubectl delete validatingwebhookconfiguration guard").Follow(t, "delete")
	s.AwaitNoProblem(t, scenario.Ready, "nodes")

	const database = scenario.DataDir + "/server/db/sqlite/state.db"
	hosts.Eventually(t, scenario.Soon, "the doctor reports a large database", func(ctx context.Context) error {
		// SQLite truncates the file from time to time.
		if _, err := s.Shell(ctx, "truncate -s 3G "+database); err != nil {
			return err
		}
		d, _, err := s.Doctor(ctx)
		if err == nil && !d.Contains("warning", "datastore: the database is large: 3.0 GiB", "many, large or frequently changed objects", "apiserver_resource_objects") {
			err = fmt.Errorf("it reports %+v", d.Answers)
		}
		return err
	})
}

// checkStalledDisk slows down the disk of etcd, then almost stops it, and restores its speed.
func checkStalledDisk(t *testing.T, s *scenario.Server, disk string) {
	throttle := func(bytes int) {
		t.Helper()
		if err := s.Throttle(disk, bytes); err != nil {
			t.Fatal(err)
		}
	}
	throttle(40_000)
	maps := s.Client(t).CoreV1().ConfigMaps("default")
	for i := range 20 {
		if _, err := maps.Create(t.Context(), &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprintf("slow-%d", i)}}, metav1.CreateOptions{}); err != nil {
			t.Logf("a write to a slow disk: %v", err) // may time out
		}
	}
	// The rest of the first text depends on how slow it is.
	s.AwaitDiagnosis(t, scenario.Soon, "warning", "datastore: the datastore is slow", "the disk is slow: 1% of etcd's fsyncs take over", "vmstat 1 5")
	throttle(2000)
	var work sync.WaitGroup
	work.Go(func() { // so that etcd has something to write
		_, _ = maps.Create(t.Context(), &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "stuck"}}, metav1.CreateOptions{}) // may time out
	})
	defer work.Wait()
	s.AwaitDiagnoses(t, 2*scenario.Soon, "problem",
		[]string{"datastore: the datastore does not respond", "the disk is slow: 1% of etcd's fsyncs take over", "vmstat 1 5"},
		[]string{"api: health checks of the API server fail: etcd"})
	throttle(0)
	s.AwaitNoProblem(t, scenario.Soon, "api")
}
