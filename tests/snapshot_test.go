//go:build e2e

package tests

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/hosts"
)

const snapshotsDir = dataDir + "/server/snapshots"

// snapshotEntry is an element of the output of kelp snapshot list -o json.
type snapshotEntry struct {
	Name, Reason, Location, Problem string
	Revision                        int64
	Keys                            int
	Pinned                          bool
}

func (s *server) snapshots(ctx context.Context) (list []snapshotEntry, err error) {
	out, err := s.Run(ctx, hosts.KelpPath, "snapshot", "list", "-o", "json")
	if err == nil {
		err = json.Unmarshal([]byte(out), &list)
	}
	return list, err
}

// saveSnapshot creates a snapshot and returns its path.
func (s *server) saveSnapshot(t *testing.T, name string) string {
	t.Helper()
	var e snapshotEntry
	if err := json.Unmarshal([]byte(s.run(t, hosts.KelpPath+" snapshot save -o json --name="+name)), &e); err != nil {
		t.Fatal(err)
	}
	return e.Location
}

// hasConfigMap reports whether a ConfigMap exists in the namespace default. It waits until the API
// server of this machine responds.
func (s *server) hasConfigMap(t *testing.T, name string) bool {
	t.Helper()
	var out string
	hosts.Eventually(t, ready, "get ConfigMap "+name+" from "+s.Name, func(ctx context.Context) (err error) {
		out, err = s.Kubectl(ctx, "get", "configmap", name, "--ignore-not-found")
		return err
	})
	return out != ""
}

// checkError fails the test unless kelp exits with an error that contains text.
func (s *server) checkError(t *testing.T, text string, args ...string) {
	t.Helper()
	r, err := s.Exec(t.Context(), "", append([]string{hosts.KelpPath}, args...)...)
	if err != nil || r.Code == 0 || !strings.Contains(r.Stderr, text) {
		t.Errorf("kelp %s: exit status %d, %v, with the error %q; want %q", strings.Join(args, " "), r.Code, err, r.Stderr, text)
	}
}

// Snapshots are saved on a schedule and on demand, and can be listed, verified and restored: on the
// same server, and on a new one with another datastore.
func TestSnapshots(t *testing.T) {
	needHosts(t, 2)
	s := ownServer(t, specNamed("snap"), "snapshots: {schedule: '@every 20s', jitter: 1s, retain: 1}\n")
	s.start(t)
	s.apply(t, fmt.Sprintf(appManifest, "shop", "LoadBalancer", 8089))
	s.awaitDeployments(t, "shop", 1, podUp)
	s.write(t, manifestsDir+"/owned.yaml", ownedManifest)
	s.awaitOwnedObjects(t)
	s.awaitOutput(t, "kelp kubectl -n kube-system get addon owned.snap >/dev/null", "")
	s.kubectl(t, "create", "configmap", "kept")
	s.kubectl(t, "create", "secret", "generic", "hidden", "--from-literal=word="+secretText)
	file := s.saveSnapshot(t, "mine")
	s.kubectl(t, "create", "configmap", "later")
	s.apply(t, fmt.Sprintf(pinnedPod, "snap", "default"))
	s.run(t, "cp "+file+" /root/copy.snapshot.zst")
	for line := range strings.Lines(s.run(t, hosts.KelpPath+" snapshot verify "+file+" 2>&1") + "\n") {
		if !strings.Contains(line, "is valid: restored revision") {
			t.Errorf("kelp snapshot verify printed %q", line)
		}
	}
	if out := s.run(t, "stat -c %a "+file+" "+snapshotsDir); out != "600\n700" {
		t.Errorf("the snapshot and its directory have the modes %q, want 600 and 700", out)
	}
	if out := s.run(t, "zstd -dcq "+file+" | grep -aoE 'age-encryption.org|kube-system|PRIVATE KEY|all of them' | sort -u"); out != "age-encryption.org" {
		t.Errorf("the snapshot shows %q", out)
	}
	s.awaitScheduled(t, file)

	t.Run("invalid files are rejected", func(t *testing.T) { checkInvalidSnapshots(t, s, file) })
	t.Run("restore on the same server", func(t *testing.T) {
		s.awaitPodNamed(t, "default", "on-snap", podUp)
		s.deleteOwnedManifest(t)
		s.runCommands(t, "backup.md", "same", map[string]string{"SNAPSHOT": filepath.Base(file)})
		s.checkOwnedObjects(t, s.awaitOwnedObjects(t))
		s.runCommands(t, "manifests.md", "orphans", map[string]string{"ADDON": "owned.snap"})
		if out := s.kubectl(t, "-n", "owned", "get", "configmap", "data", "--ignore-not-found"); out != "" {
			t.Errorf("kelp addon delete did not delete %s", out)
		}
		if !s.hasConfigMap(t, "kept") || s.hasConfigMap(t, "later") {
			t.Error("the datastore does not have the data of the snapshot")
		}
		s.awaitDeployments(t, "shop", 1, podUp)
		awaitPage(t, soon, env.lab.Dial, "http://"+s.Address+":8089/")
		s.awaitSnapshotObject(t, "before-restore")
		hosts.Eventually(t, podUp, "the pod that is not in the snapshot is deleted", func(ctx context.Context) error {
			out, err := s.Shell(ctx, "kelp crictl ps -q --label io.kubernetes.pod.name=on-snap; kelp kubectl get pods -o name")
			if err == nil && out != "" {
				err = errors.New(out)
			}
			return err
		})
	})
	t.Run("restore with a flag that remains set", func(t *testing.T) {
		s.kubectl(t, "create", "configmap", "later")
		s.run(t, "systemctl set-environment KELP_RESTORE=/root/copy.snapshot.zst; systemctl stop kelp")
		s.start(t)
		if s.hasConfigMap(t, "later") {
			t.Error("the snapshot was not restored")
		}
		s.kubectl(t, "create", "configmap", "later")
		s.run(t, "systemctl stop kelp")
		s.start(t)
		if !s.hasConfigMap(t, "later") {
			t.Error("the snapshot was restored a second time and overwrote newer data")
		}
		s.awaitLog(t, soon, "snapshot was already restored")
		s.run(t, "systemctl unset-environment KELP_RESTORE")
		// The command has an alias for users of k3s.
		s.run(t, hosts.KelpPath+" etcd-snapshot prune && "+hosts.KelpPath+" etcd-snapshot ls | grep -F "+filepath.Base(file))
		s.checkError(t, "choose another name", "etcd-snapshot", "save", "--name=kelp")
	})
	t.Run("restore on a new server", func(t *testing.T) { checkRestoreOnNewServer(t, s, file) })
}

// awaitScheduled waits until a scheduled snapshot is replaced by the next one, with its object. The
// snapshot onDemand must not be deleted.
func (s *server) awaitScheduled(t *testing.T, onDemand string) {
	t.Helper()
	var first string
	hosts.Eventually(t, 4*time.Minute, "a scheduled snapshot replaces the previous one", func(ctx context.Context) error {
		list, err := s.snapshots(ctx)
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
	if age := s.run(t, "kelp kubectl get --raw /v1-kelp/metrics | grep '^kelp_snapshot_newest_age_seconds'"); strings.HasSuffix(age, " -1") {
		t.Errorf("the metrics report no snapshot: %s", age)
	}
}

// awaitSnapshotObject waits until there is a Snapshot object with this reason.
func (s *server) awaitSnapshotObject(t *testing.T, reason string) {
	t.Helper()
	hosts.Eventually(t, soon, "kubectl lists a snapshot with the reason "+reason, func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "get", "snapshots")
		if err == nil && !strings.Contains(out, reason) {
			return errors.New(out)
		}
		return err
	})
}

// checkInvalidSnapshots tries to restore damaged and unsupported files, which must not change any
// data.
func checkInvalidSnapshots(t *testing.T, s *server, file string) {
	s.stopKelp(t)
	before := s.run(t, "find "+dataDir+"/server -type f ! -path '*/tls/*' | sort | xargs sha256sum")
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
		s.run(t, c.script)
		s.checkError(t, c.text, "snapshot", "restore", broken)
	}
	if after := s.run(t, "find "+dataDir+"/server -type f ! -path '*/tls/*' | sort | xargs sha256sum"); after != before {
		t.Errorf("a failed restore changed files:\n%s\nbefore:\n%s", after, before)
	}
	s.run(t, "head -c 9000 "+file+" >"+snapshotsDir+"/cut.snapshot.zst")
	s.start(t)
	if !s.hasConfigMap(t, "kept") || !s.hasConfigMap(t, "later") {
		t.Error("a failed restore deleted data")
	}
	s.awaitDiagnosis(t, podUp, "warning", "snapshots: snapshot ", " is unusable", "description file is missing: re-create it with kelp snapshot verify", "on snap: kelp snapshot delete cut.snapshot.zst")
	s.run(t, "kelp snapshot delete cut.snapshot.zst")
	s.checkError(t, "kelp is running", "snapshot", "restore", file)
}

// checkRestoreOnNewServer restores the snapshot to etcd on a machine that has only the file and the
// server token. It replaces the old server, with its settings and its manifest.
func checkRestoreOnNewServer(t *testing.T, s *server, file string) {
	content := s.run(t, "base64 -w0 "+file)
	if _, err := base64.StdEncoding.DecodeString(content); err != nil {
		t.Fatal(err)
	}
	other := ownServer(t, specNamed("snap-new"), "datastore: {kind: etcd}\n")
	if _, err := other.RunInput(t.Context(), content, "sh", "-c", "base64 -d >/root/s.snapshot.zst"); err != nil {
		t.Fatal(err)
	}
	other.checkError(t, "pass the server token from the time of the snapshot", "snapshot", "restore", "/root/s.snapshot.zst")
	token := s.serverToken(t)
	s.run(t, hosts.KelpPath+" token rotate --role=server")
	for _, wrong := range []string{"a-secret-that-is-wrong", s.serverToken(t)} {
		other.write(t, "/root/token", wrong+"\n")
		other.checkError(t, "cannot be decrypted with this token: pass the server token from the time of the snapshot", "snapshot", "restore", "--token-file=/root/token", "/root/s.snapshot.zst")
	}
	other.write(t, "/root/token", token+"\n")
	other.checkError(t, "network.clusterCIDRs 10.42.0.0/16", "snapshot", "restore", "--token-file=/root/token", "--cluster-cidr=10.99.0.0/16", "/root/s.snapshot.zst")
	if left := other.run(t, "ls "+dataDir+"/server 2>/dev/null || true"); left != "" {
		t.Errorf("failed restores left the files %q", left)
	}
	other.run(t, "mv /root/s.snapshot.zst /root/cluster.snapshot.zst")
	other.runCommands(t, "backup.md", "new", nil)
	if !other.hasConfigMap(t, "kept") || other.hasConfigMap(t, "later") {
		t.Error("the datastore does not have the data of the snapshot")
	}
	if s.run(t, "sha256sum <"+dataDir+"/server/tls/server-ca.crt") != other.run(t, "sha256sum <"+dataDir+"/server/tls/server-ca.crt") {
		t.Error("the new server does not have the CA of the cluster")
	}
	other.checkSecretText(t)
	if other.serverToken(t) != token {
		t.Error("the new server does not have the token that the snapshot was restored with")
	}
	// The pods move to the new machine.
	other.awaitDeployments(t, "shop", 1, 2*podUp)
	other.checkOwnedObjects(t, other.awaitOwnedObjects(t))
	other.awaitOutput(t, "kelp kubectl get nodes -o name", "node/snap-new")
	other.awaitOutput(t, "kelp kubectl -n kube-system get addons -o name | grep -o 'owned.*'", "owned.snap-new")
	if out := other.run(t, "kelp config"); !strings.Contains(out, "@every 20s") {
		t.Errorf("the new server does not have the schedule of the cluster:\n%s", out)
	}
}
