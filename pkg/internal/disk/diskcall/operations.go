package diskcall

import (
	"errors"
	"io"
	"os"
	"path"
	"syscall"
)

// Operation is what the child does with a path. Except for Reach, the path is that of a file.
type Operation string

// The operations.
const (
	Reach        Operation = "reach"         // ask for the free space
	Access       Operation = "access"        // wait for write access, and change nothing
	Read         Operation = "read"          // Access, then read the first block from the device
	Sync         Operation = "sync"          // Access, then sync the directory of the file
	Write        Operation = "write"         // write the first block, and sync it
	WriteBriefly Operation = "write-briefly" // Write to a file next to the path, and remove that file
)

const blockSize = 4096

func (op Operation) run(file string) error {
	switch op {
	case Reach:
		return reach(file)
	case Access:
		awaitAccess(file)
		return nil
	case Read:
		awaitAccess(file)
		return read(file)
	case Sync:
		awaitAccess(file)
		return syncDirOf(file)
	case Write:
		return write(file)
	case WriteBriefly:
		brief := file + ".brief"
		defer os.Remove(brief)
		return write(brief)
	}
	return errors.New("unknown operation " + string(op))
}

func reach(file string) error {
	for {
		// An interruption is no answer of the server.
		if err := syscall.Statfs(file, new(syscall.Statfs_t)); err != syscall.EINTR {
			return err
		}
	}
}

// awaitAccess relies on the kernel, which waits for write access before it finds that there is no such
// directory to remove.
func awaitAccess(file string) { _ = syscall.Rmdir(file) }

func read(file string) error {
	f, err := os.OpenFile(file, os.O_RDONLY|syscall.O_DIRECT, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	// A read that bypasses the cache needs an aligned buffer. The mapping ends with the process.
	block, err := syscall.Mmap(-1, 0, blockSize, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_PRIVATE|syscall.MAP_ANON)
	if err != nil {
		return err
	}
	_, err = f.Read(block)
	if err == io.EOF { // a full disk can leave an empty file
		return nil
	}
	return err
}

func write(file string) error {
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := f.Write(make([]byte, blockSize)); err != nil {
		return err
	}
	return f.Sync()
}

func syncDirOf(file string) error {
	f, err := os.Open(path.Dir(file))
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Sync()
}
