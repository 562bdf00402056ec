package freezer

import (
	"errors"
	"fmt"
	"slices"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// Freezer freezes the pods of this machine. Several processes can use it at the same time.
type Freezer struct {
	kernel kernel
	dir    string
}

// At returns the Freezer of the cgroup file systems at a mount point. It records its holds in dir.
func At(mount, dir string) Freezer { return Freezer{kernel: kernelAt(mount), dir: dir} }

// Pod is a pod on this machine, including the containers that start later.
type Pod struct{ uid, cgroup string }

// Find returns the pod with a UID, or an error if it has ended.
func (f Freezer) Find(uid string) (Pod, error) {
	cgroup := f.kernel.cgroupOf(uid)
	if cgroup == "" {
		return Pod{}, fmt.Errorf("it has no cgroup in %s", f.kernel.root)
	}
	return Pod{uid: uid, cgroup: cgroup}, nil
}

func cgroupsOf(pods ...Pod) (list []string) {
	for _, p := range pods {
		if p.cgroup != "" {
			list = append(list, p.cgroup)
		}
	}
	return list
}

// Hold freezes pods until their holder releases them. It returns an error until all their processes have
// stopped: version 1 of cgroups needs another call if a process was busy.
func (f Freezer) Hold(h Holder, pods ...Pod) error {
	if len(pods) == 0 {
		return nil
	}
	err := f.locked(func() error {
		if err := f.record(h, pods); err != nil {
			return err
		}
		return f.kernel.freezeAll(cgroupsOf(pods...))
	})
	if err != nil && h.Kind == Fence {
		// A second writer is worse than a freeze without a record.
		_ = f.kernel.freezeAll(cgroupsOf(pods...)) // the caller tries again
	}
	return err
}

// CheckFrozen returns an error unless all processes of pods have stopped.
func (f Freezer) CheckFrozen(pods ...Pod) error { return f.kernel.checkFrozen(cgroupsOf(pods...)) }

// Release ends all holds of a holder, and thaws the pods that have no other. Unrecorded are pods that the
// holder may have frozen without a record.
func (f Freezer) Release(h Holder, unrecorded ...Pod) error {
	pods, err := f.withHeld(h, unrecorded)
	if err != nil || len(pods) == 0 {
		return err
	}
	return f.locked(func() error {
		all, err := f.holds()
		if err != nil {
			return err
		}
		var failed []error
		for _, p := range pods {
			hasOther := slices.ContainsFunc(all, func(one hold) bool { return one.uid == p.uid && one.holder != h })
			if !hasOther {
				f.kernel.thawAll(cgroupsOf(p))
			}
			failed = append(failed, atomicfile.Remove(f.fileOf(p.uid, h)))
		}
		return errors.Join(failed...)
	})
}

// Kill ends the processes of some pods and of all that a holder has, without letting them run again. It
// then releases them.
func (f Freezer) Kill(h Holder, pods ...Pod) error {
	pods, err := f.withHeld(h, pods)
	if err != nil {
		return err
	}
	if err := f.Hold(h, pods...); err != nil { // so that no process forks
		return err
	}
	if err := f.kernel.killFrozen(cgroupsOf(pods...)); err != nil {
		return err
	}
	return f.Release(h)
}
