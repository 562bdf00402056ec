//go:build e2e

package tests

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/hosts"
)

const (
	s3Access = "the-access-key"
	s3Secret = "a-secret-key-that-is-in-no-log"
)

// s3Servers counts the S3 servers, whose hosts need different names.
var s3Servers atomic.Int32

// bootS3Server boots a host with an S3 server that uses TLS.
func bootS3Server(t *testing.T) *server {
	t.Helper()
	program := buildProgram(t, "../scripts/modules/versitygw", "versitygw", "github.com/versity/versitygw/cmd/versitygw")
	h, err := env.lab.Boot(t.Context(), hosts.Spec{Name: fmt.Sprint("s3-store-", s3Servers.Add(1)), Bind: map[string]string{"/usr/local/bin/versitygw": program}})
	if err != nil {
		t.Fatal(err)
	}
	s := &server{Host: h}
	t.Cleanup(func() {
		if err := h.Stop(contextOf(t)); err != nil {
			t.Error(err)
		}
	})
	s.run(t, "ADDRESS="+s.Address+createCertificates+"mkdir -p /var/tmp/store/backups /var/tmp/meta")
	s.run(t, fmt.Sprintf("systemd-run -q --unit=s3 --property=Restart=on-failure -E ROOT_ACCESS_KEY=%s -E ROOT_SECRET_KEY=%s /usr/local/bin/versitygw --port=%s:7070 --cert=/etc/db/db.crt --key=/etc/db/db.key posix --sidecar=/var/tmp/meta /var/tmp/store",
		s3Access, s3Secret, s.Address))
	hosts.Eventually(t, soon, "the S3 server responds", func(ctx context.Context) error {
		_, err := s.Run(ctx, "curl", "-sk", "https://"+s.Address+":7070/")
		if err != nil {
			log, _ := s.Run(ctx, "journalctl", "--unit=s3", "--lines=5", "--no-pager", "--output=cat")
			return fmt.Errorf("%w: %s", err, log)
		}
		return nil
	})
	return s
}

// awaitUploads waits until the bucket has this many snapshots.
func awaitUploads(t *testing.T, store *server, n int) {
	t.Helper()
	hosts.Eventually(t, 2*time.Minute, fmt.Sprintf("%d snapshots in the bucket", n), func(ctx context.Context) error {
		out, err := store.Shell(ctx, "ls /var/tmp/store/backups/clusters/one | grep -c 'zst$' || true")
		if err == nil && strings.TrimSpace(out) != fmt.Sprint(n) {
			return errors.New("it has " + strings.TrimSpace(out))
		}
		return err
	})
}

// Snapshots are uploaded to S3. Nothing waits for a server that rejects requests or hangs. A new
// machine can restore a snapshot from there.
func TestSnapshotsInS3(t *testing.T) {
	needHosts(t, 3)
	store := bootS3Server(t)
	config := fmt.Sprintf("s3: {bucket: backups, folder: clusters/one, endpoint: '%s:7070', authFrom: s3, caFile: /etc/kelp/s3-ca.crt, timeout: 30s}\n", store.Address)
	s := ownServer(t, specNamed("s3-one"), config+"network: {serviceCIDRs: [10.60.0.0/16]}\n")
	ca := store.run(t, "cat /etc/db/ca.crt")
	s.write(t, "/etc/kelp/s3-ca.crt", ca+"\n")
	s.start(t)
	s.kubectl(t, "create", "configmap", "kept")
	file := s.saveSnapshot(t, "one")

	s.awaitComponentError(t, "snapshot-upload", `secrets "s3" not found`)
	hosts.Eventually(t, soon, "an event reports the failed upload", func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "get", "events", "--field-selector=reason=SnapshotUploadFailed", "-o", "name")
		if err == nil && out == "" {
			err = errors.New("there is no event")
		}
		return err
	})
	s.kubectl(t, "-n", "kube-system", "create", "secret", "generic", "s3", "--from-literal=accessKey="+s3Access, "--from-literal=secretKey=wrong")
	s.awaitComponentError(t, "snapshot-upload", "signature")
	s.kubectl(t, "-n", "kube-system", "patch", "secret", "s3", "-p", `{"stringData":{"secretKey":"`+s3Secret+`"}}`)
	awaitUploads(t, store, 1)
	if list := s.run(t, hosts.KelpPath+" snapshot list --s3"); !strings.Contains(list, "s3://backups/clusters/one/"+filepath.Base(file)) {
		t.Errorf("kelp snapshot list --s3 printed %q", list)
	}

	store.run(t, "systemctl kill --signal=STOP s3")
	// The command cannot wait for the S3 server, because it never connects to it.
	second, _, _ := strings.Cut(s.run(t, "strace -f -qq --seccomp-bpf -e trace=connect -o /root/connects kelp snapshot save --name=two"), ":")
	if connects := s.run(t, "cat /root/connects"); !strings.Contains(connects, "connect(") || strings.Contains(connects, store.Address+`"`) {
		t.Errorf("kelp snapshot save has made these connections:\n%s", connects)
	}
	s.awaitComponentError(t, "snapshot-upload", "upload snapshot to s3://backups/clusters/one")
	s.kubectl(t, "create", "configmap", "meanwhile")
	store.run(t, "systemctl kill --signal=CONT s3")
	awaitUploads(t, store, 2)

	s.run(t, hosts.KelpPath+" snapshot delete "+filepath.Base(second))
	s.run(t, hosts.KelpPath+" snapshot download "+filepath.Base(second)+" && "+hosts.KelpPath+" snapshot verify "+filepath.Base(second))
	s.checkError(t, "does not exist", "snapshot", "download", "nothing.snapshot.zst")
	store.run(t, "rm /var/tmp/store/backups/clusters/one/"+filepath.Base(second)+"*")
	s.run(t, hosts.KelpPath+" snapshot upload "+filepath.Base(second))
	awaitUploads(t, store, 2)
	if out := s.log(t); strings.Contains(out, s3Secret) {
		t.Error("the log contains the secret key")
	}

	other := ownServer(t, specNamed("s3-two"), strings.Replace(config, "authFrom: s3", "credentialsFile: /etc/kelp/s3", 1))
	other.write(t, "/etc/kelp/s3-ca.crt", ca+"\n")
	other.write(t, "/etc/kelp/s3", "[default]\naws_access_key_id = "+s3Access+"\naws_secret_access_key = "+s3Secret+"\n")
	other.write(t, "/root/token", s.serverToken(t)+"\n")
	store.run(t, "rm /var/tmp/store/backups/clusters/one/"+filepath.Base(second)+"*")
	other.runCommands(t, "backup.md", "s3", nil)
	if !other.hasConfigMap(t, "kept") || other.hasConfigMap(t, "meanwhile") {
		t.Error("the datastore does not have the data of the snapshot")
	}
	other.awaitOutput(t, "kelp kubectl get service kubernetes -o jsonpath={.spec.clusterIP}", "10.60.0.1")
	// The variable stays set, and the folder has a newer snapshot.
	other.saveSnapshot(t, "three")
	awaitUploads(t, store, 2)
	other.kubectl(t, "create", "configmap", "later")
	other.stopKelp(t)
	other.start(t)
	if !other.hasConfigMap(t, "later") {
		t.Error("the second start has restored a snapshot, too")
	}
}

// awaitComponentError waits until kelp status shows a text in the message of a component.
func (s *server) awaitComponentError(t *testing.T, component, text string) {
	t.Helper()
	hosts.Eventually(t, 2*time.Minute, component+" reports "+text, func(ctx context.Context) error {
		r, err := s.Exec(ctx, "", hosts.KelpPath, "status", "--components")
		if err != nil {
			return err
		}
		for line := range strings.Lines(r.Stdout) {
			if strings.HasPrefix(line, component+" ") && strings.Contains(line, text) {
				return nil
			}
		}
		return errors.New(r.Stdout)
	})
}
