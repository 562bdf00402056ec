package leader

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/restic/restictest"
)

// onlyRepository returns the record of the only repository.
func (w *world) onlyRepository() repository.Record {
	w.t.Helper()
	all, err := w.Repositories.List(w.t.Context())
	if err != nil || len(all) != 1 {
		w.t.Fatalf("the repositories are %+v, %v", all, err)
	}
	for _, r := range all {
		return r
	}
	return repository.Record{}
}

// endChecksWith makes the server's restic run a shell command instead of each check.
func (w *world) endChecksWith(command string) {
	w.t.Helper()
	program := w.machines["server"].Paths.Bin + "/restic"
	script := "#!/bin/sh\ncase \" $* \" in *' check '*) " + command + ";; esac\nexec " + restictest.Shipped(w.t) + " \"$@\"\n"
	must(w.t, os.Remove(program), exec.Command("sh", "-c", `printf %s "$1" >"$0" && chmod 700 "$0"`, program, script).Run())
}

func TestBackupDoesNotBuildOnChangedRepositoryAfterUnknownError(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	content, pack := w.withLargePack()
	must(t, os.Remove(pack))
	w.endChecksWith("echo 'Fatal: a message of a later restic' >&2; exit 1")
	w.backUp("second", 1)
	w.backUp("third", 1)
	expectFiles(t, w.dir.Path+"/volumes/*/config", 2)
	must(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data", To: "shop/copy"}, nil).Err)
	w.expect("copy", "agent", content)
}

func TestCheckThatCouldNotFinishMarksNothing(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	w.provision("data", "agent", "first")
	w.backUp("first", 1)
	verify := func() string {
		found, err := w.Verify(t.Context(), nil, false, nil)
		must(t, err)
		return found[0].Problem
	}

	w.endChecksWith("kill -KILL $$")
	if reported, stored := verify(), w.onlyRepository().Problem; !strings.Contains(reported, "killed") || stored != "" {
		t.Errorf("a killed check reports %q and stores %q", reported, stored)
	}

	// Earlier versions have stored such errors.
	w.linkQuickRestic("server", restictest.Shipped(t))
	must(t, w.Repositories.Change(t.Context(), w.onlyRepository(), func(r *repository.Record) { r.Problem = "restic check: signal: killed" }))
	if reported, stored := verify(), w.onlyRepository().Problem; reported != "" || stored != "" {
		t.Errorf("a good check reports %q and leaves %q", reported, stored)
	}
}

func TestRepositoryIsPrunedWhenItsDiskIsBack(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	w.provision("data", "agent", "first")
	w.backUp("first", 1)
	w.backUp("second", 1)
	away := w.dir.Path + "-unmounted"
	must(t, os.Rename(w.dir.Path, away))
	_, err := w.Verify(t.Context(), nil, false, nil)
	must(t, err, os.Rename(away, w.dir.Path))
	if w.onlyRepository().Problem == "" {
		t.Error("the missing repository has no problem")
	}
	must(t, w.Forget(t.Context(), "first"))
	w.settle()
	expectFiles(t, w.dir.Path+"/volumes/*/snapshots/*", 1)
	if problem := w.onlyRepository().Problem; problem != "" {
		t.Errorf("the repository still has the problem %q", problem)
	}
}
