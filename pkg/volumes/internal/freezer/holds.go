package freezer

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// Kind is why a pod is held.
type Kind string

// The kinds.
const (
	Backup Kind = "backup"
	Fence  Kind = "fence"
)

// Holder is one backup, or the fence of one pair.
type Holder struct {
	Kind Kind
	ID   string
}

// hold says that the pod with a UID must stay frozen.
type hold struct {
	uid    string
	holder Holder
}

func (f Freezer) fileOf(uid string, h Holder) string {
	return filepath.Join(f.dir, uid+"@"+string(h.Kind)+"-"+h.ID)
}

func (f Freezer) holds() (list []hold, _ error) {
	entries, err := os.ReadDir(f.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list frozen pods: %w", err)
	}
	for _, e := range entries {
		uid, holder, _ := strings.Cut(e.Name(), "@")
		kind, id, _ := strings.Cut(holder, "-")
		list = append(list, hold{uid, Holder{Kind(kind), id}})
	}
	return list, nil
}

// Holders returns the holders of a kind, including those of an earlier process.
func (f Freezer) Holders(kind Kind) (list []Holder, _ error) {
	all, err := f.holds()
	for _, one := range all {
		if one.holder.Kind == kind && !slices.Contains(list, one.holder) {
			list = append(list, one.holder)
		}
	}
	return list, err
}

// IsHeld reports whether the pod with a UID is known to have a holder.
func (f Freezer) IsHeld(uid string) bool {
	all, _ := f.holds() // Release reports the error
	return slices.ContainsFunc(all, func(one hold) bool { return one.uid == uid })
}

// withHeld returns some pods, and all others that a holder has. One that has ended has no cgroup.
func (f Freezer) withHeld(h Holder, pods []Pod) ([]Pod, error) {
	all, err := f.holds()
	pods = slices.Clone(pods)
	for _, one := range all {
		isListed := slices.ContainsFunc(pods, func(p Pod) bool { return p.uid == one.uid })
		if one.holder == h && !isListed {
			pods = append(pods, Pod{uid: one.uid, cgroup: f.kernel.cgroupOf(one.uid)})
		}
	}
	return pods, err
}

func (f Freezer) record(h Holder, pods []Pod) error {
	for _, p := range pods {
		if err := os.WriteFile(f.fileOf(p.uid, h), nil, 0o600); err != nil {
			return fmt.Errorf("record frozen pod: %w", err)
		}
	}
	return nil
}

func (f Freezer) locked(do func() error) error {
	if err := os.MkdirAll(f.dir, 0o700); err != nil {
		return fmt.Errorf("record frozen pod: %w", err)
	}
	return atomicfile.WithLock(f.dir, do)
}
