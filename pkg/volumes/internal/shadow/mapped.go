package shadow

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// clockTick is longer than a step of the clock for timestamps.
const clockTick = 11 * time.Millisecond

// mappings has the devices of files that a process can write through mmap, by inode number. Such a write changes
// no timestamp while its page is dirty.
type mappings map[uint64][]uint64

const zfsMagic = 0x2fc12fc1

// hasOneDevice lists the file systems on which a mapping is compared by its device, too. Their small inode numbers
// often equal those of shared memory. Elsewhere, stat can report another device, as on btrfs and overlayfs.
var hasOneDevice = []uint32{unix.TMPFS_MAGIC, zfsMagic}

func (m mappings) has(e *entry) bool {
	devices := m[e.Ino]
	if !e.is(unix.S_IFREG) || len(devices) == 0 {
		return false
	}
	file, err := e.open(unix.O_PATH)
	if err != nil {
		return true
	}
	defer file.Close()
	var fs unix.Statfs_t
	isComparable := unix.Fstatfs(int(file.Fd()), &fs) == nil && slices.Contains(hasOneDevice, uint32(fs.Type))
	return !isComparable || slices.Contains(devices, e.Dev)
}

func mappedFiles() mappings {
	found := mappings{}
	lists, _ := filepath.Glob("/proc/[0-9]*/maps") // the pattern is valid
	for _, path := range lists {
		list, err := os.Open(path)
		if err != nil {
			continue // the process has ended
		}
		for lines := bufio.NewScanner(list); lines.Scan(); {
			// address, permissions, offset, device, inode, path
			fields := bytes.Fields(lines.Bytes())
			if len(fields) > 5 && fields[1][1] == 'w' && fields[1][3] == 's' {
				inode, _ := strconv.ParseUint(string(fields[4]), 10, 64) // no file has 0
				var major, minor uint32
				_, _ = fmt.Sscanf(string(fields[3]), "%x:%x", &major, &minor) // the kernel's format
				found[inode] = append(found[inode], unix.Mkdev(major, minor))
			}
		}
		_ = list.Close() // it was only read
	}
	return found
}

// stampsCleanPages lists the file systems that change the ctime at the first write to a clean page.
var stampsCleanPages = []uint32{unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.F2FS_SUPER_MAGIC}

// revealWrites makes restic read a mapped file, and cleans its pages. It reports whether the next
// write changes the entry's stamp.
func (e *entry) revealWrites(ctx context.Context) bool {
	e.touch()
	file, err := e.open(unix.O_RDONLY)
	if err != nil {
		return false
	}
	defer file.Close()
	var fs unix.Statfs_t
	fd := int(file.Fd())
	if unix.Fstatfs(fd, &fs) != nil || !slices.Contains(stampsCleanPages, uint32(fs.Type)) {
		return false
	}
	if unix.Fstat(fd, &e.Stat_t) != nil {
		return false
	}
	// A page that gets dirty again in the clock tick of the touch would leave the stamp as it is.
	poll.Pause(ctx, clockTick)
	return unix.Fdatasync(fd) == nil
}
