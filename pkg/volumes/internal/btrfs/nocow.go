package btrfs

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// Attributes of files, from linux/fs.h.
const (
	noCopyOnWrite = 0x00800000 // FS_NOCOW_FL, C for chattr
	compression   = 0x00000404 // FS_COMPR_FL and FS_NOCOMP_FL, which exclude noCopyOnWrite
)

// prepareClone creates the directories of a tree in an empty directory, with their attribute noCopyOnWrite. It
// also creates the files that would not inherit theirs, without data. btrfs shares no blocks between files that differ
// in this attribute, which only an empty file can change, and cp does not copy it.
func prepareClone(ctx context.Context, from, to string) error {
	from = filepath.Clean(from)
	inherited := map[string]bool{} // the directories with the attribute
	return filepath.WalkDir(from, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		if !entry.IsDir() && !entry.Type().IsRegular() {
			return nil
		}
		inPlace, err := writesInPlace(path)
		if err != nil {
			return err
		}
		target := to + path[len(from):]
		switch {
		case entry.IsDir():
			if inPlace {
				inherited[path] = true
			}
			err = os.MkdirAll(target, 0o700)
		case inPlace != inherited[filepath.Dir(path)]:
			err = os.WriteFile(target, nil, 0o600)
		default:
			return nil
		}
		if err != nil {
			return err
		}
		return setInPlace(target, inPlace)
	})
}

// writesInPlace reports whether a file or directory has the attribute noCopyOnWrite.
func writesInPlace(path string) (bool, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return false, err
	}
	defer f.Close()
	flags, err := unix.IoctlGetUint32(int(f.Fd()), unix.FS_IOC_GETFLAGS)
	if errors.Is(err, unix.ENOTTY) { // the empty directory that a snapshot has in place of a subvolume
		return false, nil
	}
	return flags&noCopyOnWrite != 0, err
}

// setInPlace sets or removes the attribute noCopyOnWrite of a directory or an empty file.
func setInPlace(path string, inPlace bool) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	flags, err := unix.IoctlGetUint32(int(f.Fd()), unix.FS_IOC_GETFLAGS)
	if err != nil {
		return err
	}
	wanted := flags &^ noCopyOnWrite
	if inPlace {
		wanted = flags&^compression | noCopyOnWrite
	}
	if wanted == flags {
		return nil
	}
	return unix.IoctlSetPointerInt(int(f.Fd()), unix.FS_IOC_SETFLAGS, int(wanted))
}
