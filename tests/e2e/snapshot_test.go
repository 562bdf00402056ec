//go:build e2e

package e2e

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// Snapshots are saved on a schedule and on demand, and can be listed, verified and restored: on the
// same server, and on a new one with another datastore.
func TestSnapshots(t *testing.T) {
	scenario.NeedHosts(t, 2)
	s := scenario.OwnServer(t, scenario.SpecNamed("snap"), "snapshots: {schedule: '@every 20s', jitter: 1s, retain: 1, keepDaily: 0}\n")
	s.MustStartKelp(t)
	s.Apply(t, fmt.Sprintf(scenario.AppManifest, "shop", "LoadBalancer", 8089))
	s.AwaitDeployments(t, "shop", 1, scenario.PodUp)
	s.MustWriteFile(t, scenario.ManifestsDir+"/owned.yaml", scenario.OwnedManifest)
	s.AwaitOwnedObjects(t)
	s.AwaitOutput(t, "kelp kubectl -n kube-system get addon owned.snap >/dev/null", "")
	s.MustKubectl(t, "create", "configmap", "kept")
	s.MustKubectl(t, "create", "secret", "generic", "hidden", "--from-literal=word="+scenario.SecretText)
	file := s.SaveSnapshot(t, "mine")
	s.MustKubectl(t, "create", "configmap", "later")
	s.Apply(t, fmt.Sprintf(scenario.PinnedPod, "snap", "default"))
	s.MustShell(t, "cp "+file+" /root/copy.snapshot.zst")
	for line := range strings.Lines(s.MustShell(t, hosts.KelpPath+" snapshot verify "+file+" 2>&1") + "\n") {
		if !strings.Contains(line, "is valid: restored revision") {
			t.Errorf("kelp snapshot verify printed %q", line)
		}
	}
	if out := s.MustShell(t, "stat -c %a "+file+" "+scenario.SnapshotsDir); out != "600\n700" {
		t.Errorf("the snapshot and its directory have the modes %q, want 600 and 700", out)
	}
	if out := s.MustShell(t, "zstd -dcq "+file+" | grep -aoE 'age-encryption.org|kube-system|PRIVATE KEY|all of them' | sort -u"); out != "age-encryption.org" {
		t.Errorf("the snapshot shows %q", out)
	}
	awaitScheduled(t, s, file)

	t.Run("invalid files are rejected", func(t *testing.T) { checkInvalidSnapshots(t, s, file) })
	t.Run("restore on the same server", func(t *testing.T) {
		s.AwaitPodNamed(t, "default", "on-snap", scenario.PodUp)
		s.DeleteOwnedManifest(t)
		s.RunCommands(t, "recover.md", "same", map[string]string{"SNAPSHOT": filepath.Base(file)})
		s.CheckOwnedObjects(t, s.AwaitOwnedObjects(t))
		s.RunCommands(t, "applications.md", "orphans", map[string]string{"ADDON": "owned.snap"})
		if out := s.MustKubectl(t, "-n", "owned", "get", "configmap", "data", "--ignore-not-found"); out != "" {
			t.Errorf("kelp addon delete did not delete %s", out)
		}
		if !s.HasConfigMap(t, "kept") || s.HasConfigMap(t, "later") {
			t.Error("the datastore does not have the data of the snapshot")
		}
		s.AwaitDeployments(t, "shop", 1, scenario.PodUp)
		scenario.AwaitPage(t, scenario.Soon, scenario.Env.Lab.Dial, "http://"+s.Address+":8089/")
		s.AwaitSnapshotObject(t, "before-restore")
		hosts.Eventually(t, scenario.PodUp, "the pod that is not in the snapshot is deleted", func(ctx context.Context) error {
			out, err := s.Shell(ctx, "kelp crictl ps -q --label io.kubernetes.pod.name=on-snap; kelp kubectl get pods -o name")
			if err == nil && out != "" {
				err = errors.New(out)
			}
			return err
		})
	})
	t.Run("restore with a flag that remains set", func(t *testing.T) {
		s.MustKubectl(t, "create", "configmap", "later")
		s.MustShell(t, "systemctl set-environment KELP_RESTORE=/root/copy.snapshot.zst; systemctl stop kelp")
		s.MustStartKelp(t)
		if s.HasConfigMap(t, "later") {
			t.Error("the snapshot was not restored")
		}
		s.MustKubectl(t, "create", "configmap", "later")
		s.MustShell(t, "systemctl stop kelp")
		s.MustStartKelp(t)
		if !s.HasConfigMap(t, "later") {
			t.Error("the snapshot was restored a second time and overwrote newer data")
		}
		s.AwaitLog(t, scenario.Soon, "snapshot was already restored")
		s.MustShell(t, "systemctl unset-environment KELP_RESTORE")
		// The command has an alias for users of k3s.
		s.MustShell(t, hosts.KelpPath+" etcd-snapshot prune && "+hosts.KelpPath+" etcd-snapshot ls | grep -F "+filepath.Base(file))
	})
	t.Run("restore on a new server", func(t *testing.T) { checkRestoreOnNewServer(t, s, file) })
}

// awaitScheduled waits until a scheduled snapshot is replaced by the next one, with its object. The
// snapshot onDemand must not be deleted.
func awaitScheduled(t *testing.T, s *scenario.Server, onDemand string) {
	t.Helper()
	var first string
	hosts.Eventually(t, 4*time.Minute, "a scheduled snapshot replaces the previous one", func(ctx context.Context) error {
		list, err := s.Snapshots(ctx)
		if err != nil {
			return err
		}
		var scheduled []string
		exists := false
		for _, e := range list {
			if e.Problem != "" {
				return fmt.Errorf("%s: %s", e.Name, e.Problem)
			}
			if e.Reason == "schedule" {
				scheduled = append(scheduled, strings.TrimSuffix(e.Name, ".snapshot.zst"))
			}
			exists = exists || e.Location == onDemand
		}
		if !exists {
			t.Fatalf("the on-demand snapshot was deleted: %+v", list)
		}
		if len(scheduled) != 1 {
			return fmt.Errorf("the scheduled snapshots are %v", scheduled)
		}
		if first == "" {
			first = scheduled[0]
		}
		if first == scheduled[0] {
			return errors.New("there is only the first one")
		}
		objects, err := s.Kubectl(ctx, "get", "snapshots", "-o", "jsonpath={range .items[*]}{.metadata.name}={.status.state} {end}")
		if err == nil && (!strings.Contains(objects, scheduled[0]+"=Good") || strings.Contains(objects, first)) {
			return fmt.Errorf("the objects are %s", objects)
		}
		return err
	})
	if age := s.MustShell(t, "kelp kubectl get --raw /v1-kelp/metrics | grep '^kelp_snapshot_newest_age_seconds'"); strings.HasSuffix(age, " -1") {
		t.Errorf("the metrics report no snapshot: %s", age)
	}
}

// checkInvalidSnapshots tries to restore damaged and unsupported files, which must not change any
// data.
func checkInvalidSnapshots(t *testing.T, s *scenario.Server, file string) {
	s.MustStopKelp(t)
	before := s.MustShell(t, "find "+scenario.DataDir+"/server -type f ! -path '*/tls/*' | sort | xargs sha256sum")
	broken := "/root/broken.snapshot.zst"
	for _, c := range []struct{ text, script string }{
		{"is empty", ": >" + broken},
		{"is truncated", "head -c 9000 " + file + " >" + broken},
		{"is truncated", "zstd -dcq " + file + " | head -c 2048 | zstd -qf -o " + broken},
		{"is corrupt", "zstd -dcq " + file + " | head -c -1 | zstd -qf -o " + broken},
		{"is corrupt", "zstd -dcq " + file + ` | sed '1s/"kelp":"./"kelp":"X/' | zstd -qf -o ` + broken},
		{"newer than this kelp supports", "zstd -dcq " + file + ` | sed '1s/"format":[0-9]/"format":9/' | zstd -qf -o ` + broken},
		{"is not a kelp snapshot", "tar -cC /etc hostname | zstd -qf -o " + broken},
		{"no such file", "rm -f " + broken},
		{"is not authentic: it was modified", "zstd -dcq " + file + " | sed 's/^-> scrypt ......../-> scrypt AAAAAAAA/' | zstd -qf -o " + broken},
	} {
		s.MustShell(t, c.script)
		s.CheckError(t, c.text, "snapshot", "restore", broken)
	}
	if after := s.MustShell(t, "find "+scenario.DataDir+"/server -type f ! -path '*/tls/*' | sort | xargs sha256sum"); after != before {
		t.Errorf("a failed restore changed files:\n%s\nbefore:\n%s", after, before)
	}
	s.MustShell(t, "head -c 9000 "+file+" >"+scenario.SnapshotsDir+"/cut.snapshot.zst")
	s.MustStartKelp(t)
	if !s.HasConfigMap(t, "kept") || !s.HasConfigMap(t, "later") {
		t.Error("a failed restore deleted data")
	}
	s.AwaitDiagnosis(t, scenario.PodUp, "warning", "snapshots: snapshot ", " is unusable", "description file is missing: re-create it with kelp snapshot verify", "on snap: kelp snapshot delete cut.snapshot.zst")
	s.MustShell(t, "kelp snapshot delete cut.snapshot.zst")
	s.CheckError(t, "kelp is running", "snapshot", "restore", file)
}

// checkRestoreOnNewServer restores the snapshot to etcd on a machine that has only the file and the
// server token. It replaces the old server, with its settings and its manifest.
func checkRestoreOnNewServer(t *testing.T, s *scenario.Server, file string) {
	content := s.MustShell(t, "base64 -w0 "+file)
	if _, err := base64.StdEncoding.DecodeString(content); err != nil {
		t.Fatal(err)
	}
	other := scenario.OwnServer(t, scenario.SpecNamed("snap-new"), "datastore: {kind: etcd}\n")
	if _, err := other.RunInput(t.Context(), content, "sh", "-c", "base64 -d >/root/s.snapshot.zst"); err != nil {
		t.Fatal(err)
	}
	other.CheckError(t, "pass the server token from the time of the snapshot", "snapshot", "restore", "/root/s.snapshot.zst")
	token := s.ServerToken(t)
	s.MustShell(t, hosts.KelpPath+" token rotate --role=server")
	for _, wrong := range []string{"a-secret-that-is-wrong", s.ServerToken(t)} {
		other.MustWriteFile(t, "/root/token", wrong+"\n")
		other.CheckError(t, "cannot be decrypted with this token: pass the server token from the time of the snapshot", "snapshot", "restore", "--token-file=/root/token", "/root/s.snapshot.zst")
	}
	other.MustWriteFile(t, "/root/token", token+"\n")
	other.CheckError(t, "network.clusterCIDRs 10.42.0.0/16", "snapshot", "restore", "--token-file=/root/token", "--cluster-cidr=10.99.0.0/16", "/root/s.snapshot.zst")
	other.CheckError(t, "is still running", "snapshot", "restore", "--token-file=/root/token", "/root/s.snapshot.zst")
	s.MustStopKelp(t)
	if left := other.MustShell(t, "ls "+scenario.DataDir+"/server 2>/dev/null || true"); left != "" {
		t.Errorf("failed restores left the files %q", left)
	}
	other.MustShell(t, "mv /root/s.snapshot.zst /root/cluster.snapshot.zst")
	other.RunCommands(t, "recover.md", "new", nil)
	if !other.HasConfigMap(t, "kept") || other.HasConfigMap(t, "later") {
		t.Error("the datastore does not have the data of the snapshot")
	}
	if s.MustShell(t, "sha256sum <"+scenario.DataDir+"/server/tls/server-ca.crt") != other.MustShell(t, "sha256sum <"+scenario.DataDir+"/server/tls/server-ca.crt") {
		t.Error("the new server does not have the CA of the cluster")
	}
	other.CheckSecretText(t)
	if other.ServerToken(t) != token {
		t.Error("the new server does not have the token that the snapshot was restored with")
	}
	// The pods move to the new machine.
	other.AwaitDeployments(t, "shop", 1, 2*scenario.PodUp)
	other.CheckOwnedObjects(t, other.AwaitOwnedObjects(t))
	other.AwaitOutput(t, "kelp kubectl get nodes -o name", "node/snap-new")
	other.AwaitOutput(t, "kelp kubectl -n kube-system get addons -o name | grep -o 'owned.*'", "owned.snap-new")
	if out := other.MustShell(t, "kelp config"); !strings.Contains(out, "@every 20s") {
		t.Errorf("the new server does not have the schedule of the cluster:\n%s", out)
	}
}
