package links

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// sockets creates or removes the links to the sockets of the embedded containerd.
func (l *Links) sockets(wanted bool) error {
	var errs []error
	for _, usual := range []string{ContainerdSocket, NRISocket} {
		s := socket{usual: l.at(usual), own: filepath.Join(l.paths.ContainerdState, filepath.Base(usual))}
		if wanted {
			errs = append(errs, s.link())
		} else {
			errs = append(errs, s.unlink())
		}
	}
	return errors.Join(errs...)
}

type socket struct{ usual, own string }

// proof returns a third name of the linked socket. It identifies the link as kelp's after a crash,
// when containerd has a new socket. kelp-killall.sh uses it, too.
func (s socket) proof() string { return s.own + ".linked" }

func (s socket) link() error {
	if sameFile(s.usual, s.own) {
		return nil
	}
	if err := s.unlink(); err != nil {
		return err
	}
	if !exists(s.own) { // a drop-in can disable NRI
		return nil
	}
	if exists(s.usual) {
		return inUse(s.usual, s.own)
	}
	if err := os.MkdirAll(filepath.Dir(s.usual), 0o711); err != nil {
		return err
	}
	if err := os.Link(s.own, s.proof()); err != nil {
		return err
	}
	return os.Link(s.own, s.usual)
}

func (s socket) unlink() error {
	if sameFile(s.usual, s.proof()) {
		if err := remove(s.usual); err != nil {
			return err
		}
	}
	return remove(s.proof())
}

func inUse(usual, own string) error {
	return fmt.Errorf("other software uses %s: add-ons need the path %s", usual, own)
}

func sameFile(a, b string) bool {
	x, errA := os.Stat(a)
	y, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(x, y)
}

// exists is also true for a symbolic link that leads nowhere.
func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// remove does not fail for a missing file, not even on a read-only file system.
func remove(path string) error {
	if !exists(path) {
		return nil
	}
	return os.Remove(path)
}
