package diskdeath

import (
	"testing"

	"golang.org/x/sys/unix"
)

// The records have the formats of fs/btrfs/messages.c in Linux 5.10, 6.1 and 6.12.
func TestReasonIsThatOfLastAbortOfThisFileSystem(t *testing.T) {
	t.Parallel()
	const (
		failed      = "2,901,5000,-;BTRFS: error (device sdb1) in btrfs_commit_transaction:2377: errno=-5 IO failure (Error while writing out transaction)\n"
		forced      = "6,902,5001,-;BTRFS info (device sdb1): forced readonly\n"
		full        = "2,903,5002,-;BTRFS: error (device sdb1: state A) in __btrfs_free_extent:3067: errno=-28 No space left\n"
		forced61    = "6,904,5003,-,caller=T77;BTRFS info (device sdb1: state EA): forced readonly\n"
		consequence = "2,905,5004,-;BTRFS: error (device sdb1 state EA) in cleanup_transaction:2017: errno=-5 IO failure\n"
		forced612   = "6,906,5005,-;BTRFS info (device sdb1 state E): forced readonly\n"
		otherFailed = "2,907,5006,-;BTRFS: error (device sdb11) in btrfs_commit_transaction:2377: errno=-5 IO failure\n"
		otherForced = "6,908,5007,-;BTRFS info (device sdb11): forced readonly\n"
	)
	for name, c := range map[string]struct {
		want    unix.Errno
		records []string
	}{
		"an I/O error":                  {unix.EIO, []string{failed, forced}},
		"with a state":                  {unix.EIO, []string{failed, forced612}},
		"a lack of space, then errors":  {unix.ENOSPC, []string{full, forced61, consequence}},
		"an I/O error of an old mount":  {unix.ENOSPC, []string{failed, forced, full, forced61}},
		"another disk fails in between": {unix.ENOSPC, []string{full, otherFailed, forced61, otherForced}},
		"only another disk":             {0, []string{otherFailed, otherForced}},
		"the error was overwritten":     {0, []string{forced, consequence}},
		"a program has written them":    {0, []string{"1" + failed, "1" + forced}},
	} {
		if got := reasonForAbort(c.records, []string{"sda", "sdb1"}); got != c.want {
			t.Errorf("%s: the reason is %d, want %d", name, got, c.want)
		}
	}
}
