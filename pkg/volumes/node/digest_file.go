package node

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// file is a file of any type in a volume.
type file struct {
	dir    int // the open directory that has name
	name   string
	path   string // from the top of the volume, which is "."
	status unix.Stat_t
}

// visitAll visits a directory and all below it, and follows no links. Unlike walk it skips nothing: a
// file that it cannot inspect is an error.
func visitAll(ctx context.Context, root string, visit func(file) error) error {
	top, err := os.Open(root)
	if err != nil {
		return err
	}
	defer top.Close()
	return visitTree(ctx, file{dir: int(top.Fd()), name: ".", path: "."}, 0, visit)
}

func visitTree(ctx context.Context, f file, depth int, visit func(file) error) error {
	failed := func(err error) error { return fmt.Errorf("read %s: %w", quotePath(f.path), err) }
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := unix.Fstatat(f.dir, f.name, &f.status, unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return failed(err)
	}
	if err := visit(f); err != nil {
		return failed(err)
	}
	if !isDirectory(&f.status) {
		return nil
	}
	if depth > maxDepth {
		return failed(unix.ENAMETOOLONG)
	}
	dir, err := f.open(unix.O_DIRECTORY)
	if err != nil {
		return failed(err)
	}
	defer dir.Close()
	for {
		names, err := dir.Readdirnames(256)
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return failed(err)
		}
		for _, name := range names {
			if err := visitTree(ctx, file{dir: int(dir.Fd()), name: name, path: path.Join(f.path, name)}, depth+1, visit); err != nil {
				return err
			}
		}
	}
}

// open opens a file for reading. It does not wait if a FIFO has replaced the file.
func (f file) open(flags int) (*os.File, error) {
	flags |= unix.O_NOFOLLOW | unix.O_NONBLOCK | unix.O_CLOEXEC
	fd, err := unix.Openat(f.dir, f.name, flags|unix.O_NOATIME, 0)
	if errors.Is(err, unix.EPERM) { // only the owner and root may keep the access time
		fd, err = unix.Openat(f.dir, f.name, flags, 0)
	}
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), f.name), nil
}

// blockSize is the unit in which a checksum leaves out zeros. Linux allows no more bytes for the value of
// an extended attribute, for the list of their names, and for the target of a link.
const blockSize = 64 << 10

// fileReader has the buffers for the checksums of files.
type fileReader struct {
	block, zeros []byte
	// shallow takes the time of modification in place of the content. Only a copy by btrfs keeps that exactly.
	shallow bool
}

func newFileReader() *fileReader {
	return &fileReader{block: make([]byte, blockSize), zeros: make([]byte, blockSize)}
}

// checksum returns the hash of a file's type, mode, owner, extended attributes and content. It leaves out
// times and holes, because file systems store them with different precision.
func (r *fileReader) checksum(ctx context.Context, f file) (checksum, error) {
	hash := sha256.New()
	fmt.Fprintln(hash, f.status.Mode, f.status.Uid, f.status.Gid)
	err := r.eachAttribute(f, func(name string, value []byte) { fmt.Fprintf(hash, "attribute %x %x\n", name, value) })
	if err != nil {
		return checksum{}, fmt.Errorf("extended attributes: %w", err)
	}
	switch f.status.Mode & unix.S_IFMT {
	case unix.S_IFREG:
		fmt.Fprintln(hash, "size", f.status.Size)
		if r.shallow {
			fmt.Fprintln(hash, "modified", f.status.Mtim.Nano())
		} else {
			err = r.eachBlock(ctx, f, blocksTo(hash))
		}
	case unix.S_IFLNK:
		var n int
		n, err = unix.Readlinkat(f.dir, f.name, r.block)
		hash.Write(fmt.Appendf(nil, "target %x", r.block[:max(n, 0)]))
	case unix.S_IFBLK, unix.S_IFCHR:
		fmt.Fprintln(hash, "device", unix.Major(f.status.Rdev), unix.Minor(f.status.Rdev))
	}
	return checksum(hash.Sum(nil)), err
}

// hostAttributes start the names of extended attributes that the file system or the security policy of a
// node sets by itself.
var hostAttributes = []string{"security.selinux", "security.SMACK64", "security.ima", "security.evm", "btrfs.", "bcachefs", "trusted.SGI_", "system.nfs4_"}

func isHostAttribute(name string) bool {
	return slices.ContainsFunc(hostAttributes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// procPath returns a short path of the file. Linux before 6.13 has no listxattrat.
func (f file) procPath() string { return fmt.Sprintf("/proc/self/fd/%d/%s", f.dir, f.name) }

func (r *fileReader) eachAttribute(f file, take func(name string, value []byte)) error {
	at := f.procPath()
	n, err := unix.Llistxattr(at, r.block)
	if errors.Is(err, unix.EOPNOTSUPP) {
		return nil
	} else if err != nil {
		return err
	}
	names := strings.Split(string(r.block[:n]), "\x00")
	slices.Sort(names)
	for _, name := range names {
		if name == "" || isHostAttribute(name) {
			continue
		}
		n, err := unix.Lgetxattr(at, name, r.block)
		if err != nil {
			return err
		}
		take(name, r.block[:n])
	}
	return nil
}

// blockFunc gets a block of a file. It must not keep the data.
type blockFunc func(offset int64, data []byte) error

func blocksTo(hash io.Writer) blockFunc {
	return func(offset int64, data []byte) error {
		fmt.Fprintln(hash, "block", offset, len(data))
		_, err := hash.Write(data)
		return err
	}
}

// eachBlock reads the blocks of a file that are not all zeros. It does not read holes.
func (r *fileReader) eachBlock(ctx context.Context, f file, take blockFunc) error {
	content, err := f.open(unix.O_RDONLY)
	if err != nil {
		return err
	}
	defer content.Close()
	for offset := int64(0); offset < f.status.Size && ctx.Err() == nil; offset += blockSize {
		data, err := content.Seek(offset, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) { // the rest is a hole
			break
		} else if err == nil { // otherwise the file system cannot find holes
			offset = data - data%blockSize
		}
		n, err := content.ReadAt(r.block, offset)
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		if err := r.unlessZeros(offset, n, take); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// unlessZeros passes on the first n bytes of the buffer.
func (r *fileReader) unlessZeros(offset int64, n int, take blockFunc) error {
	if bytes.Equal(r.block[:n], r.zeros[:n]) {
		return nil
	}
	return take(offset, r.block[:n])
}
