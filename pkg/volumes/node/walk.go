package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/sys/unix"
)

const (
	// maxDepth limits open files for nested directories. No path that restic can open has more.
	maxDepth = 2048
	// minHole is by how many bytes a file must exceed its blocks to count as sparse.
	minHole = 16 << 10
	// writeBack is longer than the kernel keeps a changed page in memory.
	writeBack = 2 * time.Minute
)

// visitor is called with a file's directory, its name there, and its status.
type visitor func(dir int, name string, st *unix.Stat_t) error

// walk visits all below a directory. It follows no links and enters no other file systems, even if
// pods change the files meanwhile.
func walk(ctx context.Context, path string, visit visitor) error {
	top, err := os.Open(path)
	if err != nil {
		return err
	}
	defer top.Close()
	var st unix.Stat_t
	if err := unix.Fstat(int(top.Fd()), &st); err != nil {
		return fmt.Errorf("inspect %s: %w", path, err)
	}
	return walkBelow(ctx, top, st.Dev, 0, visit)
}

func walkBelow(ctx context.Context, dir *os.File, device uint64, depth int, visit visitor) error {
	for fd := int(dir.Fd()); ctx.Err() == nil; {
		names, err := dir.Readdirnames(256)
		if errors.Is(err, io.EOF) || errors.Is(err, unix.ENOENT) {
			return nil
		} else if err != nil {
			return err
		}
		for _, name := range names {
			var st unix.Stat_t
			if unix.Fstatat(fd, name, &st, unix.AT_SYMLINK_NOFOLLOW) != nil || st.Dev != device {
				continue // restic reports what it cannot read
			}
			if err := visit(fd, name, &st); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			if !isDirectory(&st) || depth >= maxDepth {
				continue
			}
			inner, err := unix.Openat(fd, name, unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
			if err != nil {
				continue
			}
			f := os.NewFile(uintptr(inner), name)
			if err := errors.Join(walkBelow(ctx, f, device, depth+1, visit), f.Close()); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}

func isRegular(st *unix.Stat_t) bool { return st.Mode&unix.S_IFMT == unix.S_IFREG }

func isDirectory(st *unix.Stat_t) bool { return st.Mode&unix.S_IFMT == unix.S_IFDIR }

// usage is the space that a directory takes on its disk.
type usage struct {
	bytes  int64
	sparse bool // a file has holes
	// changed is the latest ctime, which pods cannot set. The directory itself counts with its mtime,
	// because a rename changes its ctime.
	changed time.Time
}

// measure returns the usage of a directory. After an error, that is the part that it has seen.
func measure(ctx context.Context, path string) (u usage, err error) {
	var top unix.Stat_t
	if err := unix.Stat(path, &top); err != nil {
		return u, fmt.Errorf("inspect %s: %w", path, err)
	}
	u.changed = time.Unix(0, min(top.Mtim.Nano(), top.Ctim.Nano()))
	err = walk(ctx, path, func(dir int, name string, st *unix.Stat_t) error {
		if at := time.Unix(st.Ctim.Unix()); at.After(u.changed) {
			u.changed = at
		}
		size := st.Blocks * 512
		if isRegular(st) {
			u.sparse = u.sparse || st.Size-size >= minHole
			size /= max(int64(st.Nlink), 1) // each of its links counts a part
		}
		u.bytes += size
		return nil
	})
	return u, err
}

// markRecent makes restic read the files again that were written around or after a time. A write
// through mmap changes no timestamp while its page is still dirty. No pod may write meanwhile.
func markRecent(ctx context.Context, path string, since time.Time) error {
	return walk(ctx, path, func(dir int, name string, st *unix.Stat_t) error {
		if !isRegular(st) || time.Unix(st.Ctim.Unix()).Before(since.Add(-writeBack)) {
			return nil
		}
		// This changes only the ctime.
		if err := unix.UtimesNanoAt(dir, name, []unix.Timespec{st.Atim, st.Mtim}, unix.AT_SYMLINK_NOFOLLOW); !errors.Is(err, unix.EPERM) {
			return err
		}
		return nil // the file is immutable, or can only grow
	})
}

// punchHoles frees the blocks that contain only zeros.
func punchHoles(ctx context.Context, path string) error {
	buffer := make([]byte, 1<<20)
	return walk(ctx, path, func(dir int, name string, st *unix.Stat_t) error {
		if !isRegular(st) || st.Size < minHole {
			return nil
		}
		fd, err := unix.Openat(dir, name, unix.O_RDWR|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
		if err != nil {
			return err
		}
		defer unix.Close(fd)
		if _, err := unix.Fgetxattr(fd, "security.capability", nil); err == nil {
			return nil // a change would remove the capabilities
		}
		for offset := int64(0); offset < st.Size && ctx.Err() == nil; {
			n, err := unix.Pread(fd, buffer, offset)
			if err != nil || n == 0 {
				return err
			}
			if err := punchZeros(fd, buffer[:n], offset); errors.Is(err, unix.EOPNOTSUPP) {
				break
			} else if err != nil {
				return err
			}
			offset += int64(n)
		}
		return unix.UtimesNanoAt(dir, name, []unix.Timespec{st.Atim, st.Mtim}, unix.AT_SYMLINK_NOFOLLOW)
	})
}

// punchZeros frees the blocks of zeros in data, which is at an offset of the file.
func punchZeros(fd int, data []byte, offset int64) error {
	const block = 4096
	var zeros [block]byte
	for start := 0; start < len(data); start += block {
		end := start
		for end+block <= len(data) && bytes.Equal(data[end:end+block], zeros[:]) {
			end += block
		}
		if end > start {
			if err := unix.Fallocate(fd, unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, offset+int64(start), int64(end-start)); err != nil {
				return err
			}
			start = end
		}
	}
	return nil
}

// linkTarget returns the target of a symbolic link, or "" for other files and for a link that is gone.
func linkTarget(dir int, name string, st *unix.Stat_t) string {
	if st.Mode&unix.S_IFMT != unix.S_IFLNK {
		return ""
	}
	text := make([]byte, unix.PathMax)
	n, err := unix.Readlinkat(dir, name, text)
	if err != nil {
		return ""
	}
	return string(text[:n])
}

// findChangedLink returns the quoted name of a restored link whose target has the character with which
// restic before 0.16 has replaced invalid bytes when it made the backup, or "".
func findChangedLink(ctx context.Context, path string) (link string, err error) {
	err = walk(ctx, path, func(dir int, name string, st *unix.Stat_t) error {
		if strings.Contains(linkTarget(dir, name, st), string(utf8.RuneError)) {
			link = quotePath(name)
		}
		return nil
	})
	return link, err
}
