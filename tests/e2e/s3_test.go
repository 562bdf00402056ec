//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// awaitUploads waits until the bucket has this many snapshots.
func awaitUploads(t *testing.T, store *scenario.Server, n int) {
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
	scenario.NeedHosts(t, 3)
	store := scenario.BootS3Server(t)
	config := fmt.Sprintf("s3: {bucket: backups, folder: clusters/one, endpoint: '%s:7070', authFrom: s3, caFile: /etc/kelp/s3-ca.crt, timeout: 30s}\n", store.Address)
	s := scenario.OwnServer(t, scenario.SpecNamed("s3-one"), config+"network: {serviceCIDRs: [10.60.0.0/16]}\n")
	ca := store.MustShell(t, "cat /etc/db/ca.crt")
	s.MustWriteFile(t, "/etc/kelp/s3-ca.crt", ca+"\n")
	s.MustStartKelp(t)
	s.MustKubectl(t, "create", "configmap", "kept")
	s.MustShell(t, "if kelp snapshot save --name=one 2>/root/error; then exit 1; fi; grep 'was saved, but not uploaded' /root/error")
	file := s.MustShell(t, "ls "+scenario.SnapshotsDir+"/one-*.zst")

	s.AwaitComponentError(t, "snapshot-upload", `secrets "s3" not found`)
	hosts.Eventually(t, scenario.Soon, "an event reports the failed upload", func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "get", "events", "--field-selector=reason=SnapshotUploadFailed", "-o", "name")
		if err == nil && out == "" {
			err = errors.New("there is no event")
		}
		return err
	})
	s.MustKubectl(t, "-n", "kube-system", "create", "secret", "generic", "s3", "--from-literal=accessKey="+scenario.S3Access, "--from-literal=secretKey=wrong")
	s.AwaitComponentError(t, "snapshot-upload", "signature")
	s.MustKubectl(t, "-n", "kube-system", "patch", "secret", "s3", "-p", `{"stringData":{"secretKey":"`+scenario.S3Secret+`"}}`)
	awaitUploads(t, store, 1)
	if list := s.MustShell(t, hosts.KelpPath+" snapshot list --s3"); !strings.Contains(list, "s3://backups/clusters/one/"+filepath.Base(file)) {
		t.Errorf("kelp snapshot list --s3 printed %q", list)
	}

	store.MustShell(t, "systemctl kill --signal=STOP s3")
	// The command cannot wait for the S3 server, because it never connects to it.
	second, _, _ := strings.Cut(s.MustShell(t, "strace -f -qq --seccomp-bpf -e trace=connect -o /root/connects kelp snapshot save --no-wait --name=two"), ":")
	if connects := s.MustShell(t, "cat /root/connects"); !strings.Contains(connects, "connect(") || strings.Contains(connects, store.Address+`"`) {
		t.Errorf("kelp snapshot save has made these connections:\n%s", connects)
	}
	s.AwaitComponentError(t, "snapshot-upload", "upload snapshot to s3://backups/clusters/one")
	s.MustKubectl(t, "create", "configmap", "meanwhile")
	store.MustShell(t, "systemctl kill --signal=CONT s3")
	awaitUploads(t, store, 2)

	s.MustShell(t, hosts.KelpPath+" snapshot delete "+filepath.Base(second))
	s.MustShell(t, hosts.KelpPath+" snapshot download "+filepath.Base(second)+" && "+hosts.KelpPath+" snapshot verify "+filepath.Base(second))
	s.CheckError(t, "does not exist", "snapshot", "download", "nothing.snapshot.zst")
	store.MustShell(t, "rm /var/tmp/store/backups/clusters/one/"+filepath.Base(second)+"*")
	s.MustShell(t, hosts.KelpPath+" snapshot upload "+filepath.Base(second))
	awaitUploads(t, store, 2)
	if out := s.Log(t); strings.Contains(out, scenario.S3Secret) {
		t.Error("the log contains the secret key")
	}

	other := scenario.OwnServer(t, scenario.SpecNamed("s3-two"), strings.Replace(config, "authFrom: s3", "credentialsFile: /etc/kelp/s3", 1))
	other.MustWriteFile(t, "/etc/kelp/s3-ca.crt", ca+"\n")
	other.MustWriteFile(t, "/etc/kelp/s3", "[default]\naws_access_key_id = "+scenario.S3Access+"\naws_secret_access_key = "+scenario.S3Secret+"\n")
	other.MustWriteFile(t, "/root/token", s.ServerToken(t)+"\n")
	s.MustStopKelp(t)
	store.MustShell(t, "rm /var/tmp/store/backups/clusters/one/"+filepath.Base(second)+"*")
	other.RunCommands(t, "recover.md", "s3", nil)
	if !other.HasConfigMap(t, "kept") || other.HasConfigMap(t, "meanwhile") {
		t.Error("the datastore does not have the data of the snapshot")
	}
	other.AwaitOutput(t, "kelp kubectl get service kubernetes -o jsonpath={.spec.clusterIP}", "10.60.0.1")
	// The variable stays set, and the folder has a newer snapshot.
	other.SaveSnapshot(t, "three")
	awaitUploads(t, store, 2)
	other.MustKubectl(t, "create", "configmap", "later")
	other.MustStopKelp(t)
	other.MustStartKelp(t)
	if !other.HasConfigMap(t, "later") {
		t.Error("the second start has restored a snapshot, too")
	}
}
