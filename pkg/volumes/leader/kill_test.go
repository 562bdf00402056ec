//go:build e2e

package leader

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// killer starts one victim after another. Only the datastore, the API and the disks outlive them.
type killer struct {
	*world
	root, datastore string
}

// finish starts victims until one has nothing left to do, and calls killed after each other one. They must
// have died at least after the effects in want.
func (k killer) finish(killed func(), want ...string) {
	t := k.t
	t.Helper()
	k.saveAPI(k.root)
	before := len(killsIn(k.root))
	for {
		cmd := exec.CommandContext(t.Context(), "/proc/self/exe", "-test.run=^"+t.Name()+"$", "-test.timeout=10m")
		cmd.Env = append(os.Environ(), victimRoot+"="+k.root, victimDatastore+"="+k.datastore, "TMPDIR="+k.root)
		out, err := cmd.CombinedOutput()
		k.loadAPI(k.root)
		if err == nil {
			break
		}
		if exit := new(exec.ExitError); !errors.As(err, &exit) || exit.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL || strings.Contains(string(out), "_test.go") {
			t.Fatalf("after the kills %q: %v: %s", killsIn(k.root)[before:], err, out)
		}
		expectFiles(t, k.dir.Path+"/volumes/*/locks/*", 0)
		if killed(); t.Failed() {
			t.Fatalf("after the kills %q", killsIn(k.root)[before:])
		}
	}
	kills := killsIn(k.root)[before:]
	t.Logf("%d kills:\n%s", len(kills), strings.Join(kills, "\n"))
	for _, effect := range want {
		if !slices.ContainsFunc(kills, func(kill string) bool { return strings.HasPrefix(kill, effect) }) {
			t.Errorf("no process was killed after %q", effect)
		}
	}
	all, err := k.Operations.List(t.Context())
	for _, op := range all {
		if op.Error != "" || op.Transfer != nil && op.Transfer.Note != "" {
			t.Fatalf("%s has ended as %+v, %+v", op.Name, op, op.Transfer)
		}
	}
	must(t, err)
}

// eachStep returns what a restore or move must be killed after: the start of each step, and more.
func eachStep(kind operation.Kind, more ...string) []string {
	for _, s := range operation.Steps {
		more = append(more, fmt.Sprintf("%s %s: operation", kind, s))
	}
	return more
}

// version is the content of each of the volume's files.
type version string

// replace replaces the files of a directory.
func (v version) replace(dir string) (err error) {
	old, _ := filepath.Glob(dir + "/only-*")
	for _, file := range old {
		err = errors.Join(err, os.Remove(file))
	}
	for i := range 5 {
		err = errors.Join(err, os.WriteFile(fmt.Sprint(dir, "/part", i), []byte(fmt.Sprint(v, i)), 0o600))
	}
	return errors.Join(err, os.WriteFile(dir+"/file", []byte(v), 0o600), os.WriteFile(dir+"/only-"+string(v), nil, 0o600))
}

// isIn reports whether a directory has all files of the version, and none of another.
func (v version) isIn(dir string) bool {
	for i := range 5 {
		if got, _ := os.ReadFile(fmt.Sprint(dir, "/part", i)); string(got) != fmt.Sprint(v, i) {
			return false
		}
	}
	only, _ := filepath.Glob(dir + "/only-*")
	return slices.Equal(only, []string{dir + "/only-" + string(v)})
}

// expectWhole checks that a pod that starts now either waits, or finds one of the versions.
func (k killer) expectWhole(versions ...version) {
	all, err := k.Volumes(k.t.Context())
	must(k.t, err)
	for _, v := range all {
		state, err := volumedir.At(k.machines[v.Node()].Paths.LocalStorage).Inspect(v.Directory())
		if must(k.t, err); !state.Held && !slices.ContainsFunc(versions, func(want version) bool { return want.isIn(v.Path()) }) {
			k.t.Errorf("pods can start, but the volume has none of the versions %q:\n%s", versions, describe(k.t, v.Path()))
		}
	}
}

// expectAlone checks that the volume has a version, that its pod exists, and that nothing else is left.
func (k killer) expectAlone(node string, v version) {
	k.t.Helper()
	if dir := k.expect("data", node, string(v)); !v.isIn(dir) {
		k.t.Errorf("the volume has\n%s", describe(k.t, dir))
	}
	expectFiles(k.t, k.root+"/*/storage/[^.]*", 3) // the directory, its marker and its history
	expectFiles(k.t, k.root+"/*/storage/.staging*", 0)
	expectFiles(k.t, k.dir.Path+"/volumes/*", 1)
	_, err := k.api.CoreV1().Pods("shop").Get(k.t.Context(), "db", metav1.GetOptions{})
	must(k.t, err)
}

// A process with the leader, the workers and the endpoint is killed after each effect that outlasts it.
func TestOperationsSurviveSIGKILLAtEachStep(t *testing.T) {
	if root := os.Getenv(victimRoot); root != "" {
		runVictim(t, root, os.Getenv(victimDatastore))
		return
	}
	t.Parallel()
	root, connect := t.TempDir(), kinetest.Start(t)
	k := killer{worldIn(t, root, connect), root, connect().Endpoints()[0]}
	k.useRealInit("agent")
	k.useRealInit("server")
	dir := k.provision("data", "agent", "")
	freezer := k.addFrozenPod(map[string]string{"backup.kelp.io/pre-command": "lock", "backup.kelp.io/post-command": "unlock"})
	thawed := func() {
		must(t, poll.Until(t.Context(), time.Minute, func(context.Context) error {
			if now, _ := os.ReadFile(freezer); strings.TrimSpace(string(now)) != "0" {
				return errors.New("the pod is frozen")
			}
			return nil
		}))
	}
	backUp := func(v version, want ...string) {
		op := operation.New(operation.Backup)
		op.Backup = &operation.BackupRequest{Name: string(v), To: k.dir}
		must(t, v.replace(dir), k.Operations.Submit(t.Context(), op))
		k.finish(thawed, want...)
		expectFiles(t, root+"/locked", 0)
	}
	backUp("first", "backup: POST keys", "backup: repository with access 3, created true", "backup: POST locks", "backup: half of data", "backup: POST index",
		"backup: POST snapshots #2", "backup: hook lock", "backup: hook unlock", "backup: job", "backup: set, finished true")
	backUp("second")

	must(t, k.Forget(t.Context(), "first"))
	restorable := func() {
		target := t.TempDir()
		k.plainRestic("shop/data", "restore", "--no-lock", "latest", "--target", target)
		if !version("second").isIn(filepath.Join(target, filepath.Base(dir))) {
			t.Errorf("restic has restored\n%s", describe(t, target))
		}
	}
	k.finish(restorable, "prune: DELETE snapshots", "prune: POST index", "prune: DELETE index", "prune: DELETE data", "prune: job")
	expectFiles(t, k.dir.Path+"/volumes/*/snapshots/*", 1)
	expectFiles(t, k.dir.Path+"/volumes/*/.partial-*", 0)

	must(t, version("third").replace(dir), k.Operations.Submit(t.Context(), operation.NewTransfer(operation.Restore, k.restoreOfNewest())))
	k.finish(func() { k.expectWhole("third", lastWrite, "second") }, eachStep(operation.Restore, "restore stage: GET data", "restore stop: delete pods", "restore swap: job")...)
	k.expectAlone("agent", "second")

	must(t, k.Operations.Submit(t.Context(), operation.NewTransfer(operation.Move, k.transferTo("shop/data", "server"))))
	k.finish(func() { k.expectWhole("second", lastWrite) }, eachStep(operation.Move, "move stage: POST data", "move copy: POST data", "move copy: GET data",
		"move swap: job", "move bind: delete persistentvolumes", "move bind: create persistentvolumes", "move start: create pods", "move clean: job #3")...)
	k.expectAlone("server", lastWrite)

	k.plainRestic("shop/data", "check", "--read-data")
	restorable()
}
