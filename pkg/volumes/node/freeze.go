package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/internal/hook"
)

// freezer is the interface of the kernel's freezer in one version of cgroups.
type freezer struct {
	root         string
	control      string // the file that takes freeze and thaw
	freeze, thaw string
	status       string // the file that contains frozen when all processes have stopped
	frozen       string
}

func freezerAt(mount string) freezer {
	if atomicfile.Exists(filepath.Join(mount, "cgroup.controllers")) {
		return freezer{mount, "cgroup.freeze", "1", "0", "cgroup.events", "frozen 1"}
	}
	return freezer{filepath.Join(mount, "freezer"), "freezer.state", "FROZEN", "THAWED", "freezer.state", "FROZEN"}
}

// cgroupOf returns the cgroup of a pod. It includes the containers that would start during a backup.
func (f freezer) cgroupOf(pod hook.Plan) (found string, err error) {
	slice := "-pod" + strings.ReplaceAll(pod.UID, "-", "_") + ".slice"
	_ = filepath.WalkDir(f.root, func(path string, e fs.DirEntry, err error) error { // cgroups come and go
		switch {
		case err != nil || !e.IsDir():
		case e.Name() == "pod"+pod.UID, strings.HasSuffix(e.Name(), slice):
			found = path
			return fs.SkipAll
		case strings.HasPrefix(e.Name(), "pod") && len(e.Name()) == len("pod"+pod.UID), strings.Contains(e.Name(), "-pod") && strings.HasSuffix(e.Name(), ".slice"):
			return fs.SkipDir // another pod, which may name its own cgroups as it likes
		}
		return nil
	})
	if found == "" {
		return "", fmt.Errorf("freeze pod %s: it has no cgroup in %s", pod.Name, f.root)
	}
	return found, nil
}

// stillRunning returns the pods that have not ended since the backup began.
func (m Machine) stillRunning(pods []hook.Plan) []hook.Plan {
	return slices.DeleteFunc(slices.Clone(pods), func(p hook.Plan) bool {
		_, err := freezerAt(m.Cgroups).cgroupOf(p)
		return err != nil
	})
}

// thawScript thaws cgroups when its input ends, which also happens if kelp is killed, or after a
// time, in case kelp hangs. Its arguments are the seconds, the value to write, and the files.
const thawScript = `trap '' HUP INT TERM; timeout -s KILL "$1" cat; [ $? != 127 ] || read -r _; value=$2; shift 2; for file; do echo "$value" >"$file"; done`

// whileFrozen calls do while the processes of pods are stopped, for at most limit.
func (m Machine) whileFrozen(ctx context.Context, pods []hook.Plan, limit time.Duration, do func(context.Context) error) error {
	f := freezerAt(m.Cgroups)
	var cgroups, controls []string
	for _, pod := range pods {
		dir, err := f.cgroupOf(pod)
		if err != nil {
			return err
		}
		cgroups, controls = append(cgroups, dir), append(controls, filepath.Join(dir, f.control))
	}
	// systemctl kill also ends the guard. Then the next start thaws the pods.
	record, err := m.record(unfinished{Frozen: controls})
	if err != nil {
		return err
	}
	defer os.Remove(record)
	guard := exec.Command("/bin/sh", slices.Concat([]string{"-c", thawScript, "kelp-thaw", strconv.Itoa(int(limit.Seconds()) + 2), f.thaw}, controls)...)
	guard.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	alive, err := guard.StdinPipe()
	if err == nil {
		err = guard.Start()
	}
	if err != nil {
		return fmt.Errorf("start the process that thaws pods: %w", err)
	}
	defer func() {
		f.thawAll(controls)
		_ = alive.Close()
		_ = guard.Wait() // fails if a pod was deleted
	}()
	tooLong := fmt.Errorf("the copy of the frozen pod took longer than %s: raise its annotation %s", limit, hook.FreezeTimeoutAnnotation)
	ctx, cancel := context.WithTimeoutCause(ctx, limit, tooLong)
	defer cancel()
	// The pods do not wait for a system call that hangs, or for the end of restic.
	defer context.AfterFunc(ctx, func() { f.thawAll(controls) })()
	if err := poll.Forever(ctx, func(context.Context) error {
		for _, file := range controls { // version 1 needs another write if a process was busy
			if err := os.WriteFile(file, []byte(f.freeze), 0); err != nil {
				return err
			}
		}
		return f.checkFrozen(cgroups)
	}); err != nil {
		return fmt.Errorf("the pod did not freeze within %s: %w; raise its annotation %s", limit, err, hook.FreezeTimeoutAnnotation)
	}
	if err := do(ctx); ctx.Err() != nil {
		return context.Cause(ctx)
	} else if err != nil {
		return err
	}
	return f.checkFrozen(cgroups)
}

// thawAll ignores errors, because the cgroups of deleted pods are gone.
func (f freezer) thawAll(controls []string) {
	for _, file := range controls {
		_ = os.WriteFile(file, []byte(f.thaw), 0)
	}
}

func (f freezer) checkFrozen(cgroups []string) error {
	for _, dir := range cgroups {
		text, err := os.ReadFile(filepath.Join(dir, f.status))
		if err != nil {
			return err
		}
		if !strings.Contains(string(text), f.frozen) {
			return errors.New("the pod is not frozen")
		}
	}
	return nil
}
