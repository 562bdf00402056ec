package node

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/internal/freezer"
	"github.com/kelp-project/kelp/pkg/volumes/internal/hook"
)

func TestAnnotationsOfPods(t *testing.T) {
	t.Parallel()
	type annotations = map[string]string
	pre := func(container string, timeout time.Duration, mayFail bool, command ...string) *hook.Hook {
		return &hook.Hook{Name: "pre hook of pod db", Container: container, Command: command, Timeout: timeout, MayFail: mayFail}
	}
	for _, c := range []struct {
		given annotations
		want  hook.Plan
		err   string
	}{
		{given: annotations{"backup.kelp.io/freeze": "false"}, want: hook.Plan{NoFreeze: true}},
		{want: hook.Plan{Pause: 3 * time.Second}},
		{given: annotations{"backup.kelp.io/freeze-timeout": "1m"}, want: hook.Plan{Pause: time.Minute, HasTimeout: true}},
		{given: annotations{"backup.kelp.io/freeze": "true", "backup.kelp.io/freeze-timeout": "2m"}, want: hook.Plan{Freeze: 2 * time.Minute, HasTimeout: true}},
		{given: annotations{"backup.kelp.io/pre-command": "[ -e a ] && sync"}, want: hook.Plan{Pause: 3 * time.Second, Pre: pre("main-id", 30*time.Second, false, "sh", "-c", "[ -e a ] && sync")}},
		{given: annotations{"hook.backup.velero.io/command": "/bin/my sync"}, want: hook.Plan{Pause: 3 * time.Second, Pre: pre("main-id", 30*time.Second, false, "/bin/my sync")}},
		{
			given: annotations{
				"pre.hook.backup.velero.io/command": `["/bin/lock", "/data"]`, "pre.hook.backup.velero.io/container": "side",
				"pre.hook.backup.velero.io/on-error": "Continue", "pre.hook.backup.velero.io/timeout": "3m",
			},
			want: hook.Plan{Pause: 3 * time.Second, Pre: pre("side-id", 3*time.Minute, true, "/bin/lock", "/data")},
		},
		{given: annotations{"backup.kelp.io/freeze": "yes"}, err: `want "true" or "false"`},
		{given: annotations{"backup.kelp.io/post-command": `["sync",]`}, err: "post-command: want a JSON array"},
		{given: annotations{"backup.kelp.io/pre-command": "sync", "backup.kelp.io/pre-timeout": "30"}, err: "pre-timeout: want a duration"},
		{given: annotations{"backup.kelp.io/pre-command": "sync", "backup.kelp.io/pre-container": "typo"}, err: `no container "typo"`},
	} {
		got, err := hook.PlanOf(runningPod("db", "agent", c.given))
		if c.want.Name, c.want.UID = "db", "db-uid"; c.err != "" {
			expectError(t, err, c.err)
		} else if err != nil || !reflect.DeepEqual(got, c.want) {
			t.Errorf("%v: %+v with the pre hook %+v, %v", c.given, got, got.Pre, err)
		}
	}
}

// withCgroup returns a machine with files like those of a pod's cgroup, and the one that freezes it.
func withCgroup(t *testing.T) (Machine, string) {
	m := Machine{Cgroups: t.TempDir(), Paths: config.Paths{VolumeHooks: t.TempDir()}}
	return m, addCgroup(t, m)
}

func addCgroup(t *testing.T, m Machine) string {
	dir := filepath.Join(m.Cgroups, "kubepods.slice", "kubepods-poddb_uid.slice")
	must(t, os.MkdirAll(dir, 0o700), os.WriteFile(m.Cgroups+"/cgroup.controllers", nil, 0o600),
		os.WriteFile(dir+"/cgroup.events", []byte("populated 1\nfrozen 1\n"), 0o600), os.WriteFile(dir+"/cgroup.freeze", []byte("0"), 0o600))
	return dir + "/cgroup.freeze"
}

func expectContent(t *testing.T, file, want string) {
	t.Helper()
	if got, err := os.ReadFile(file); strings.TrimSpace(string(got)) != want {
		t.Errorf("%s contains %q, want %q: %v", file, got, want, err)
	}
}

func TestPodThawsWhenCopyTakesTooLong(t *testing.T) {
	t.Parallel()
	m, control := withCgroup(t)
	expectError(t, m.whileFrozen(t.Context(), []hook.Plan{{UID: "db-uid"}}, time.Second, func(ctx context.Context) error {
		// A copy that hangs does not keep the pod frozen.
		must(t, poll.Until(t.Context(), time.Minute, func(context.Context) error {
			if state, _ := os.ReadFile(control); string(state) != "0" { // the guard adds a newline
				return errors.New("kelp has not thawed the pod")
			}
			return nil
		}))
		return ctx.Err()
	}), hook.FreezeTimeoutAnnotation)
	expectContent(t, control, "0")
}

func TestBackupLeavesFencedPodFrozen(t *testing.T) {
	t.Parallel()
	m, control := withCgroup(t)
	pod, err := m.freezer().Find("db-uid")
	must(t, err)
	fence := freezer.Holder{Kind: freezer.Fence, ID: "pair"}
	plans := []hook.Plan{{UID: "db-uid"}}
	must(t, m.whileFrozen(t.Context(), plans, time.Hour, func(context.Context) error { return m.freezer().Hold(fence, pod) }))
	expectContent(t, control, "1")
	expectError(t, m.whileFrozen(t.Context(), plans, time.Second, func(ctx context.Context) error {
		<-ctx.Done()
		return nil
	}), hook.FreezeTimeoutAnnotation)
	expectContent(t, control, "1")

	// A crash has left a hold and a hook.
	_, err = m.record(unfinished{Post: &hook.Hook{Pod: "db-uid"}})
	must(t, err, m.freezer().Hold(freezer.Holder{Kind: freezer.Backup, ID: "crashed"}, pod))
	ran := false
	m.Exec = func(context.Context, hook.Hook) error {
		ran = true
		expectContent(t, control, "0")
		return nil
	}
	var later sync.WaitGroup
	m.finishInterrupted(t.Context(), &later)
	expectContent(t, control, "1")
	must(t, m.freezer().Release(fence))
	later.Wait()
	if !ran {
		t.Error("the post hook did not run after the thaw")
	}
}

func TestStartFinishesInterruptedBackup(t *testing.T) {
	t.Parallel()
	m, control := withCgroup(t)
	ran := 0
	m.Exec = func(context.Context, hook.Hook) error {
		ran++
		expectContent(t, control, "0") // a frozen container runs no command
		return errors.New("the container is gone")
	}
	pod, err := m.freezer().Find("db-uid")
	must(t, err)
	_, err = m.record(unfinished{Post: &hook.Hook{Pod: "db-uid"}})
	must(t, err, m.freezer().Hold(freezer.Holder{Kind: freezer.Backup, ID: "crashed"}, pod))
	m.finishInterrupted(t.Context(), new(sync.WaitGroup))
	m.finishInterrupted(t.Context(), new(sync.WaitGroup))
	if ran != 1 {
		t.Errorf("the post hook ran %d times", ran)
	}
}
