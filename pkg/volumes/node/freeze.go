package node

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/internal/freezer"
	"github.com/kelp-project/kelp/pkg/volumes/internal/hook"
)

// stillRunning returns the pods that have not ended since the backup began.
func (m Machine) stillRunning(pods []hook.Plan) []hook.Plan {
	return slices.DeleteFunc(slices.Clone(pods), func(p hook.Plan) bool {
		_, err := freezer.At(m.Cgroups).CgroupOf(p.UID)
		return err != nil
	})
}

// thawScript thaws cgroups when its input ends, which also happens if kelp is killed, or after a
// time, in case kelp hangs. Its arguments are the seconds, the value to write, and the files.
const thawScript = `trap '' HUP INT TERM; timeout -s KILL "$1" cat; [ $? != 127 ] || read -r _; value=$2; shift 2; for file; do echo "$value" >"$file"; done`

// whileFrozen calls do while the processes of pods are stopped, for at most limit.
func (m Machine) whileFrozen(ctx context.Context, pods []hook.Plan, limit time.Duration, do func(context.Context) error) error {
	f := freezer.At(m.Cgroups)
	var cgroups []string
	for _, pod := range pods {
		dir, err := f.CgroupOf(pod.UID)
		if err != nil {
			return fmt.Errorf("freeze pod %s: %w", pod.Name, err)
		}
		cgroups = append(cgroups, dir)
	}
	controls := f.Controls(cgroups)
	// systemctl kill also ends the guard. Then the next start thaws the pods.
	record, err := m.record(unfinished{Frozen: controls})
	if err != nil {
		return err
	}
	defer os.Remove(record)
	guard := exec.Command("/bin/sh", slices.Concat([]string{"-c", thawScript, "kelp-thaw", strconv.Itoa(int(limit.Seconds()) + 2), f.ThawValue()}, controls)...)
	guard.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	alive, err := guard.StdinPipe()
	if err == nil {
		err = guard.Start()
	}
	if err != nil {
		return fmt.Errorf("start the process that thaws pods: %w", err)
	}
	defer func() {
		f.Thaw(controls)
		_ = alive.Close()
		_ = guard.Wait() // fails if a pod was deleted
	}()
	tooLong := fmt.Errorf("the copy of the frozen pod took longer than %s: raise its annotation %s", limit, hook.FreezeTimeoutAnnotation)
	ctx, cancel := context.WithTimeoutCause(ctx, limit, tooLong)
	defer cancel()
	// The pods do not wait for a system call that hangs, or for the end of restic.
	defer context.AfterFunc(ctx, func() { f.Thaw(controls) })()
	if err := poll.Forever(ctx, func(context.Context) error { return f.Freeze(cgroups) }); err != nil {
		return fmt.Errorf("the pod did not freeze within %s: %w; raise its annotation %s", limit, err, hook.FreezeTimeoutAnnotation)
	}
	if err := do(ctx); ctx.Err() != nil {
		return context.Cause(ctx)
	} else if err != nil {
		return err
	}
	return f.CheckFrozen(cgroups)
}
