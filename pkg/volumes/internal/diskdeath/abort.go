package diskdeath

import (
	"context"
	"errors"
	"os"
	"regexp"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/disk"
)

// requestSync is BTRFS_IOC_SYNC of linux/btrfs.h.
const requestSync = 0x9408

// Upstream (Linux 5.10 to 7.3): btrfs tells the reason for an abort only to the log of the kernel, in
// fs/btrfs/messages.c. Remove these when it has an attribute for it. TestRealFaultsOfBtrfsInFile covers them.
// A priority of one digit is that of the kernel: the records that programs write have a higher one.
var (
	errorRecord  = regexp.MustCompile(`^[0-7],[^;]*;BTRFS: error \(device ([^ :)]+)[^)]*\) in \S+ errno=-(\d+) `)
	forcedRecord = regexp.MustCompile(`^[0-7],[^;]*;BTRFS info \(device ([^ :)]+)[^)]*\): forced readonly`)
)

// hasAborted tells a btrfs that has made itself read-only from one that a person has remounted. The first
// refuses even to sync.
func hasAborted(ctx context.Context, dir string) bool {
	_, err := disk.Ask(ctx, disk.Request{Dir: dir, Operation: "sync btrfs of", Limit: patience}, func() (struct{}, error) {
		file, err := os.Open(dir)
		if err != nil {
			return struct{}{}, err
		}
		defer file.Close()
		return struct{}{}, unix.IoctlSetInt(int(file.Fd()), requestSync, 0)
	})
	return errors.Is(err, unix.EROFS) || errors.Is(err, unix.EIO)
}

// reasonForAbort returns the error with which the btrfs on the named devices has last made itself read-only,
// or 0. Only for a btrfs that has aborted is that the current reason: the log also has records of earlier
// mounts, and of other disks that had these names.
func reasonForAbort(records, names []string) (reason unix.Errno) {
	var latest unix.Errno
	for _, record := range records {
		if match := errorRecord.FindStringSubmatch(record); match != nil && slices.Contains(names, match[1]) {
			number, _ := strconv.Atoi(match[2]) // it has only digits
			latest = unix.Errno(number)
		}
		// The errors that follow this record are consequences of the abort.
		if match := forcedRecord.FindStringSubmatch(record); match != nil && slices.Contains(names, match[1]) {
			reason = latest
		}
	}
	return reason
}

// kernelLog returns the records that the kernel still has, or none if they cannot be read.
func kernelLog() (records []string) {
	// An os.File would wait for the next record at the end.
	fd, err := unix.Open("/dev/kmsg", unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	defer func() { _ = unix.Close(fd) }() // nothing was written
	buffer := make([]byte, 8192)
	for {
		n, err := unix.Read(fd, buffer)
		switch {
		case errors.Is(err, unix.EPIPE), errors.Is(err, unix.EINTR): // the first means that records were overwritten
		case err != nil, n == 0:
			return records
		default:
			records = append(records, string(buffer[:n]))
		}
	}
}
