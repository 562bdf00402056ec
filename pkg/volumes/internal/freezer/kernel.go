package freezer

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// kernel is the interface of the kernel's freezer in one version of cgroups.
type kernel struct {
	root    string
	control string // the file that takes freeze and thaw
	freeze  string
	thaw    string
	status  string // the file that contains frozen when all processes have stopped
	frozen  string
}

// kernelAt returns the freezer of the cgroup file systems at a mount point.
func kernelAt(mount string) kernel {
	if atomicfile.Exists(filepath.Join(mount, "cgroup.controllers")) {
		return kernel{mount, "cgroup.freeze", "1", "0", "cgroup.events", "frozen 1"}
	}
	return kernel{filepath.Join(mount, "freezer"), "freezer.state", "FROZEN", "THAWED", "freezer.state", "FROZEN"}
}

// cgroupOf returns the cgroup of the pod with a UID, or "".
func (k kernel) cgroupOf(uid string) (found string) {
	slice := "-pod" + strings.ReplaceAll(uid, "-", "_") + ".slice"
	_ = filepath.WalkDir(k.root, func(path string, e fs.DirEntry, err error) error { // cgroups come and go
		switch {
		case err != nil || !e.IsDir():
		case e.Name() == "pod"+uid, strings.HasSuffix(e.Name(), slice):
			found = path
			return fs.SkipAll
		case strings.HasPrefix(e.Name(), "pod") && len(e.Name()) == len("pod"+uid), strings.Contains(e.Name(), "-pod") && strings.HasSuffix(e.Name(), ".slice"):
			return fs.SkipDir // another pod, which may name its own cgroups as it likes
		}
		return nil
	})
	return found
}

// freezeAll freezes cgroups, and returns an error until all their processes have stopped.
func (k kernel) freezeAll(cgroups []string) error {
	var failed []error
	for _, dir := range cgroups {
		failed = append(failed, os.WriteFile(filepath.Join(dir, k.control), []byte(k.freeze), 0))
	}
	if err := errors.Join(failed...); err != nil {
		return err
	}
	return k.checkFrozen(cgroups)
}

// thawAll thaws cgroups. It ignores errors, because the cgroups of deleted pods are gone.
func (k kernel) thawAll(cgroups []string) {
	for _, dir := range cgroups {
		_ = os.WriteFile(filepath.Join(dir, k.control), []byte(k.thaw), 0)
	}
}

// checkFrozen returns an error unless all processes of cgroups have stopped.
func (k kernel) checkFrozen(cgroups []string) error {
	for _, dir := range cgroups {
		text, err := os.ReadFile(filepath.Join(dir, k.status))
		if err != nil {
			return err
		}
		if !strings.Contains(string(text), k.frozen) {
			return errors.New("the pod is not frozen")
		}
	}
	return nil
}

// killFrozen ends the processes of frozen cgroups. With version 1, they die only when they are thawed. That
// needs no consent of other holders, because a killed process runs none of its code.
func (k kernel) killFrozen(cgroups []string) error {
	for _, dir := range cgroups {
		if err := filepath.WalkDir(dir, killListed); err != nil {
			return fmt.Errorf("kill processes of %s: %w", dir, err)
		}
	}
	k.thawAll(cgroups)
	return nil
}

func killListed(path string, e fs.DirEntry, err error) error {
	if err != nil || e.Name() != "cgroup.procs" {
		return err
	}
	text, err := os.ReadFile(path)
	if errors.Is(err, unix.EOPNOTSUPP) {
		return nil // a parent lists the processes of a threaded cgroup
	}
	for field := range strings.FieldsSeq(string(text)) {
		pid, _ := strconv.Atoi(field)
		if pid > 0 { // 0 is a process outside this PID namespace
			_ = unix.Kill(pid, unix.SIGKILL) // fails if it has ended
		}
	}
	return err
}
