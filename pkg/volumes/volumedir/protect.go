package volumedir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// ErrProtected is returned by Claim while a job protects the trash.
var ErrProtected = errors.New("a restore is using the disk")

// Protect keeps the sweeper from making room in the trash until release is called or the process ends.
func (t Trash) Protect() (release func(), err error) {
	return lock(filepath.Dir(t.dir), unix.LOCK_SH)
}

// Claim is for the sweeper. Until release is called, Protect waits. It returns ErrProtected instead of waiting.
func (t Trash) Claim() (release func(), err error) {
	release, err = lock(filepath.Dir(t.dir), unix.LOCK_EX|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return nil, ErrProtected
	}
	return release, err
}

func lock(dir string, how int) (release func(), err error) {
	file, err := os.Open(dir)
	if err != nil {
		return nil, fmt.Errorf("lock trash of volumes: %w", err)
	}
	if err := unix.Flock(int(file.Fd()), how); err != nil {
		return nil, errors.Join(fmt.Errorf("lock trash of volumes: %w", err), file.Close())
	}
	return func() {
		_ = unix.Flock(int(file.Fd()), unix.LOCK_UN) // a child between fork and exec also has the file
		_ = file.Close()
	}, nil
}
