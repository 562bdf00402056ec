package volumedir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// Flag is what one process tells the others about the storage directory, for as long as it lives. It is a
// shared lock on one byte of the data directory, so it needs no file and no space. A process raises its own
// flag before it looks for that of another, so at least one of the two sees the other.
type Flag int64

// The flags. The daemon raises the first, and kelp volume setup the others.
const (
	Changing     Flag = iota // a job or the provisioner uses the directory
	SettingUp                // a second setup must not begin
	NoChanges                // no job may begin
	NoContainers             // no container may start with a volume
)

var (
	// ErrSetup reports that kelp volume setup needs the storage directory for itself.
	ErrSetup = errors.New("kelp volume setup is moving the volumes of the node to btrfs")
	// ErrSetupInterrupted reports that it has ended during its switch.
	ErrSetupInterrupted = errors.New("kelp volume setup was interrupted: no data is lost; run it again on that node")
)

// Flags are the flags of one user of the storage directory.
type Flags struct{ dir *os.File }

// OpenFlags returns Flags of which none is raised.
func (s Storage) OpenFlags() (Flags, error) {
	dir, err := os.Open(filepath.Dir(s.dir))
	return Flags{dir}, err
}

// Raise raises a flag until Close.
func (f Flags) Raise(flag Flag) error {
	if err := unix.FcntlFlock(f.dir.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_RDLCK, Start: int64(flag), Len: 1}); err != nil {
		return fmt.Errorf("lock %s: %w", f.dir.Name(), err)
	}
	return nil
}

// IsRaised reports whether another user has raised a flag.
func (f Flags) IsRaised(flag Flag) bool {
	lock := unix.Flock_t{Type: unix.F_WRLCK, Start: int64(flag), Len: 1}
	err := unix.FcntlFlock(f.dir.Fd(), unix.F_OFD_GETLK, &lock)
	return err == nil && lock.Type != unix.F_UNLCK // without locks, nobody can raise one
}

// Close lowers all flags of this user.
func (f Flags) Close() {
	_ = unix.FcntlFlock(f.dir.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_UNLCK}) // a child between fork and exec also has the file
	_ = f.dir.Close()
}

// SwitchFile exists while kelp volume setup exchanges the storage directory for its verified copy. Nothing
// may use either of them then, also after a power cut.
func (s Storage) SwitchFile() string { return s.dir + ".switch" }

// CheckInPlace returns an error while the storage directory is being exchanged, and can seem empty.
func (s Storage) CheckInPlace() error {
	if !exists(s.SwitchFile()) {
		return nil
	}
	flags, err := s.OpenFlags()
	if err != nil {
		return err
	}
	defer flags.Close()
	if flags.IsRaised(SettingUp) || !exists(s.SwitchFile()) { // it can just have finished
		return ErrSetup
	}
	return ErrSetupInterrupted
}

// Use keeps kelp volume setup from its last copy until done is called. It returns ErrSetup during that copy.
func (s Storage) Use() (done func(), _ error) {
	flags, err := s.OpenFlags()
	if err != nil {
		return func() {}, s.CheckInPlace() // a setup needs the data directory, too
	}
	_ = flags.Raise(Changing) // without locks, no setup can begin
	if err := s.checkLowered(flags, NoChanges); err != nil {
		flags.Close()
		return nil, err
	}
	return flags.Close, nil
}

func (s Storage) checkLowered(flags Flags, flag Flag) error {
	if flags.IsRaised(flag) {
		return ErrSetup
	}
	return s.CheckInPlace()
}

// checkSetup returns a Refusal if kelp volume setup has stopped the containers that use a path.
func (s Storage) checkSetup(path string) error {
	// A volume can still have a former path, which leads here through a link.
	if !contains(s.dir, filepath.Clean(path)) && !ValidName(filepath.Base(path)) {
		return nil
	}
	flags, err := s.OpenFlags()
	if err != nil {
		return nil // the other checks say what is wrong with the data directory
	}
	defer flags.Close()
	if err := s.checkLowered(flags, NoContainers); err != nil {
		return Refusal{Cause: err, Fenced: true}
	}
	return nil
}

// Use is that of the node's default Storage.
func (t Trash) Use() (done func(), _ error) { return At(t.home).Use() }
