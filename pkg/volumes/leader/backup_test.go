package leader

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/hook"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/restic/restictest"
)

// describe lists what a backup must keep of a directory.
func describe(t *testing.T, dir string) (text string) {
	must(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		st, attribute := info.Sys().(*syscall.Stat_t), make([]byte, 16)
		link, _ := os.Readlink(path)
		n, _ := unix.Lgetxattr(path, "user.color", attribute)
		text += fmt.Sprintf("%s %v %d:%d %q %q", strings.TrimPrefix(path, dir), info.Mode(), st.Uid, st.Gid, link, attribute[:max(n, 0)])
		if info.Mode().IsRegular() {
			text += fmt.Sprintf(" size %d, %d links, sparse %t, %v", st.Size, st.Nlink, st.Blocks*512 < st.Size/2, info.ModTime())
		}
		text += "\n"
		return nil
	}))
	return text
}

// plainRestic runs the oldest supported restic as a user would, with the credentials of a claim.
func (w *world) plainRestic(claim string, args ...string) string {
	w.t.Helper()
	c, password, err := w.Credentials(w.t.Context(), claim, "")
	must(w.t, err)
	cmd := exec.Command(restictest.Oldest(w.t), append([]string{"--no-cache"}, args...)...)
	cmd.Env = append(os.Environ(), "RESTIC_REPOSITORY="+c.Repository.Path, "RESTIC_PASSWORD="+password)
	out, err := cmd.CombinedOutput()
	if err != nil {
		w.t.Fatalf("restic %v: %v: %s", args, err, out)
	}
	return string(out)
}

func TestRestoreKeepsAllAttributesAndFollowsNoLinks(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	dir, outside := w.provision("data", "agent", "old"), t.TempDir()
	must(t, os.WriteFile(outside+"/secret", []byte("of the host"), 0o600), os.Symlink(outside, dir+"/link"),
		os.Link(dir+"/file", dir+"/hard"), unix.Mkfifo(dir+"/fifo", 0o640), os.Mkdir(dir+"/sub", 0o750), os.WriteFile(dir+"/sub/secret", nil, 0o400),
		os.WriteFile(dir+"/sparse", []byte("start"), 0o600), os.Truncate(dir+"/sparse", 8<<20), os.Chmod(dir, 0o770|os.ModeSetgid))
	_ = unix.Setxattr(dir+"/file", "user.color", []byte("green"), 0) // not on all file systems
	if os.Geteuid() == 0 {
		must(t, os.Chown(dir, 70, 71), os.Lchown(dir+"/link", 72, 73), os.Chown(dir+"/sparse", 74, 75), os.Chmod(dir+"/sparse", 0o755|os.ModeSetuid))
	}
	want, host := describe(t, dir), describe(t, outside)
	w.backUp("first", 1)

	// The restore must not write through the link that has replaced a directory.
	must(t, os.RemoveAll(dir+"/sub"), os.Symlink(outside, dir+"/sub"))
	w.write(dir, "new")
	must(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data"}, nil).Err)
	if got := describe(t, w.expect("data", "agent", "old")); got != want {
		t.Errorf("the restored volume has\n%s\nwant\n%s", got, want)
	}
	if got := describe(t, outside); got != host {
		t.Errorf("the restore changed a directory of the host to\n%s", got)
	}
	expectFiles(t, filepath.Dir(dir)+"/[^.]*", 3) // the directory, its marker and its history

	must(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data", Snapshot: "first.snapshot.zst", To: "shop/copy", Node: "server"}, nil).Err)
	w.expect("copy", "server", "old")
	expectError(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data", To: "shop/copy"}, nil).Err, "has a volume already")
	expectError(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data", Snapshot: "other"}, nil).Err, "snapshot other has no backup")
	expectError(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data", Node: "typo"}, nil).Err, `no node "typo"`)

	expectFiles(t, w.dir.Path+"/volumes/*/locks/*", 0)
	target := t.TempDir()
	w.plainRestic("shop/data", "check", "--read-data")
	w.plainRestic("shop/data", "restore", "latest", "--target", target)
	expectFiles(t, target+"/"+filepath.Base(dir)+"/file", 1)
	if link, _ := os.Readlink(target + "/" + filepath.Base(dir) + "/link"); link != outside {
		t.Errorf("the backup has followed the link, or lost it: %q", link)
	}
}

func TestSetSaysWhatItLacks(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	for claim, node := range map[string]string{"data": "server", "log": "server", "cache": "server", "far": "agent"} {
		w.provision(claim, node, claim)
	}
	must(t, os.RemoveAll(w.provision("missing", "server", "")))
	cache, err := w.api.CoreV1().PersistentVolumeClaims("shop").Get(t.Context(), "cache", metav1.GetOptions{})
	must(t, err)
	cache.Annotations = map[string]string{"backup.kelp.io/exclude": "true"}
	_, err = w.api.CoreV1().PersistentVolumeClaims("shop").Update(t.Context(), cache, metav1.UpdateOptions{})
	must(t, err, w.api.Tracker().Add(runningPod("db", "server", map[string]string{"backup.kelp.io/pre-command": "lock", "backup.kelp.io/post-command": "unlock"}, "data", "log", "cache")))
	var ran []string
	w.hook = func(h hook.Hook) error {
		found, _ := filepath.Glob(w.dir.Path + "/volumes/*/snapshots/*")
		ran = append(ran, fmt.Sprint(h.Command[2], " with ", len(found)))
		return nil
	}
	w.setDown("agent", true)

	set := w.backUp("first", 2)
	if l := set.Lacking; len(l) != 2 || l[0].Claim != "shop/far" || !strings.Contains(l[0].Reason, "does not respond") || !strings.Contains(l[1].Reason, "is missing") {
		t.Errorf("the set lacks %+v", l)
	}
	if want := []string{"lock with 0", "unlock with 2"}; !slices.Equal(ran, want) {
		t.Errorf("the hooks ran as %q, want %q", ran, want)
	}
	list, err := w.List(t.Context(), config.Snapshots{})
	must(t, err)
	if !list[0].Excluded || list[0].Last != nil || list[1].Last.Method != "hooks" || !strings.Contains(list[2].Unprotected, "snapshot first lacks it") {
		t.Errorf("the volumes are %+v", list)
	}
	if _, err := w.Backup(t.Context(), operation.BackupRequest{Name: "first", To: w.dir}, nil); !errors.Is(err, operation.ErrExists) {
		t.Errorf("a second set with the name: %v", err)
	}

	ran = nil
	w.hook = func(h hook.Hook) error { ran = append(ran, h.Command[2]); return errors.New("exit status 1") }
	if set = w.backUp("second", 0); !strings.Contains(set.Lacking[0].Reason, "pre hook of pod db: exit status 1") || !slices.Equal(ran, []string{"lock", "unlock"}) {
		t.Errorf("after a failed hook, %q ran and the set lacks %+v", ran, set.Lacking)
	}
}

func TestRetentionKeepsNewestBackupOfExistingVolume(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "first")
	w.backUp("first", 1)
	w.write(dir, "second")
	w.backUp("second", 1)
	w.setDown("agent", true)
	w.backUp("third", 0)
	must(t, w.Forget(t.Context(), "first"), w.Forget(t.Context(), "second"), w.Forget(t.Context(), "unknown"))
	w.settle()
	expectFiles(t, w.dir.Path+"/volumes/*/snapshots/*", 1)

	expectError(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data", Node: "server"}, nil).Err, "kelp node lost agent")
	w.evict("agent")
	results, err := w.RestoreLost(t.Context(), planning.RescueRequest{}, nil)
	must(t, err, results[0].Err)
	w.expect("data", "server", "second")

	// Damage is found, and later backups do not build on it.
	if found, err := w.Verify(t.Context(), nil, false, nil); err != nil || len(found) != 1 || found[0].Problem != "" {
		t.Errorf("verification of a good repository: %+v, %v", found, err)
	}
	packs, _ := filepath.Glob(w.dir.Path + "/volumes/*/data/*/*")
	must(t, os.Remove(packs[0]))
	if found, err := w.Verify(t.Context(), []string{"second"}, false, nil); err != nil || len(found) != 1 || !strings.Contains(found[0].Problem, "restic check") {
		t.Errorf("verification of a damaged repository: %+v, %v", found, err)
	}
	w.backUp("fourth", 1)
	expectFiles(t, w.dir.Path+"/volumes/*", 2)

	must(t, w.api.CoreV1().PersistentVolumeClaims("shop").Delete(t.Context(), "data", metav1.DeleteOptions{}))
	op, err := w.Operations.Get(t.Context(), operation.TransferName("shop/data"))
	must(t, err, w.Operations.Update(t.Context(), &op, func(o *operation.Operation) { o.Finished = o.Finished.Add(-time.Hour) }), w.Forget(t.Context(), "fourth"))
	w.settle()
	expectFiles(t, w.dir.Path+"/volumes/*", 0)
}

func TestRecoveryRestoresOnlyWhatIsMissing(t *testing.T) {
	w := newWorld(t)
	stop := w.lead(fencing.Epoch{})
	kept, deleted := w.provision("kept", "server", "old"), w.provision("deleted", "server", "old")
	w.provision("lost", "agent", "old")
	w.backUp("first", 3)
	stop()
	w.write(kept, "new")
	moved := t.TempDir()
	must(t, os.RemoveAll(deleted), os.Rename(w.dir.Path+"/volumes", moved+"/volumes"))
	w.setDown("agent", true)

	recoverIn := func(epoch string, rollBack bool) (stop func()) {
		r := w.recovery(volumes.Recovery{Epoch: epoch, Snapshot: "first", From: repository.Location{Path: moved}, Lost: []string{"agent"}, RollBack: rollBack})
		must(t, r.run(t.Context()), r.run(t.Context()))
		stop = w.lead(fencing.Epoch{ID: epoch, At: time.Now().Add(-2 * volumes.InheritAfter)})
		w.settle()
		return stop
	}
	recoverIn("one", false)()
	w.expect("kept", "server", "new")
	w.expect("deleted", "server", "old")
	w.expect("lost", "server", "old")

	must(t, w.api.CoreV1().PersistentVolumeClaims("shop").Delete(t.Context(), "deleted", metav1.DeleteOptions{}),
		w.api.CoreV1().PersistentVolumeClaims("shop").Delete(t.Context(), "lost", metav1.DeleteOptions{}))
	recoverIn("two", true)
	w.expect("kept", "server", "old")

	// The original cluster may still use the repositories: one has a snapshot that this one does not know.
	w.dir.Path = moved
	original, _ := filepath.Glob(moved + "/volumes/" + strings.Split(filepath.Base(kept), "_")[0] + "*")
	must(t, os.WriteFile(original[0]+"/snapshots/"+strings.Repeat("0", 64), []byte("later"), 0o600))
	before := describe(t, original[0])
	w.backUp("second", 1)
	must(t, w.Forget(t.Context(), "first"))
	w.settle()
	if after := describe(t, original[0]); after != before {
		t.Errorf("a repository of the earlier epoch has changed from\n%s\nto\n%s", before, after)
	}
	expectFiles(t, moved+"/volumes/"+strings.Split(filepath.Base(deleted), "_")[0]+"*", 1) // it is not in the leader's directory
}
