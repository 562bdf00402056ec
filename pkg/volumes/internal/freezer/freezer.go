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

// Freezer is the interface of the kernel's freezer in one version of cgroups.
type Freezer struct {
	root    string
	control string // the file that takes freeze and thaw
	freeze  string
	thaw    string
	status  string // the file that contains frozen when all processes have stopped
	frozen  string
}

// At returns the Freezer of the cgroup file systems at a mount point.
func At(mount string) Freezer {
	if atomicfile.Exists(filepath.Join(mount, "cgroup.controllers")) {
		return Freezer{mount, "cgroup.freeze", "1", "0", "cgroup.events", "frozen 1"}
	}
	return Freezer{filepath.Join(mount, "freezer"), "freezer.state", "FROZEN", "THAWED", "freezer.state", "FROZEN"}
}

// CgroupOf returns the cgroup of the pod with a UID. It includes the containers that start later.
func (f Freezer) CgroupOf(uid string) (found string, err error) {
	slice := "-pod" + strings.ReplaceAll(uid, "-", "_") + ".slice"
	_ = filepath.WalkDir(f.root, func(path string, e fs.DirEntry, err error) error { // cgroups come and go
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
	if found == "" {
		return "", fmt.Errorf("it has no cgroup in %s", f.root)
	}
	return found, nil
}

// Controls returns the files that freeze and thaw cgroups.
func (f Freezer) Controls(cgroups []string) (files []string) {
	for _, dir := range cgroups {
		files = append(files, filepath.Join(dir, f.control))
	}
	return files
}

// ThawValue returns what thaws a cgroup when it is written to its control file.
func (f Freezer) ThawValue() string { return f.thaw }

// Freeze freezes cgroups, and returns an error until all their processes have stopped. Version 1 needs
// another call if a process was busy.
func (f Freezer) Freeze(cgroups []string) error {
	var failed []error
	for _, file := range f.Controls(cgroups) {
		failed = append(failed, os.WriteFile(file, []byte(f.freeze), 0))
	}
	if err := errors.Join(failed...); err != nil {
		return err
	}
	return f.CheckFrozen(cgroups)
}

// Thaw writes to control files. It ignores errors, because the cgroups of deleted pods are gone.
func (f Freezer) Thaw(controls []string) {
	for _, file := range controls {
		_ = os.WriteFile(file, []byte(f.thaw), 0)
	}
}

// CheckFrozen returns an error unless all processes of cgroups have stopped.
func (f Freezer) CheckFrozen(cgroups []string) error {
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

// Kill ends the processes of cgroups without letting them run again. It freezes them first, so that none
// forks. With version 1, they die only when they are thawed.
func (f Freezer) Kill(cgroups []string) error {
	if err := f.Freeze(cgroups); err != nil {
		return err
	}
	for _, dir := range cgroups {
		if err := filepath.WalkDir(dir, killListed); err != nil {
			return fmt.Errorf("kill processes of %s: %w", dir, err)
		}
	}
	f.Thaw(f.Controls(cgroups))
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
