package payload

import (
	"fmt"
	"io"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/node/payload/bundle"
)

// memoryFiles are the programs of a set in files that are on no disk, by name.
type memoryFiles map[string]*os.File

// load unpacks a set into memory. The caller must close the result.
func load(src fs.FS, set bundle.Set) (memoryFiles, error) {
	archive, err := bundle.Open(src, set.Name)
	if err != nil {
		return nil, err
	}
	defer archive.Close()
	files := memoryFiles{}
	err = eachFile(archive, set.Files, func(f bundle.File, content io.Reader) error {
		fd, err := unix.MemfdCreate(f.Name, unix.MFD_CLOEXEC)
		if err != nil {
			return err
		}
		files[f.Name] = os.NewFile(uintptr(fd), f.Name)
		return copyVerified(files[f.Name], content, f)
	})
	if err != nil {
		files.close()
		return nil, err
	}
	return files, nil
}

// path returns the path at which a child process can open a program.
func (m memoryFiles) path(name string) string {
	return fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), m[name].Fd())
}

func (m memoryFiles) close() {
	for _, f := range m {
		_ = f.Close() // nothing is written back
	}
}
