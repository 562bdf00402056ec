package disks

import (
	"errors"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/disk"
)

func textOf(problems []health.Problem) string {
	var lines []string
	for _, p := range problems {
		lines = append(lines, string(p.Code)+" "+p.Object+": "+p.Cause+" | "+p.Remedy)
	}
	return strings.Join(lines, "\n")
}

func TestEachCauseHasOneText(t *testing.T) {
	low := disk.Space{Total: 100 << 20, Free: 8 << 20}
	usage := []Share{{Kind: Volumes, Bytes: 30 << 20, Inodes: 900}, {Kind: Trash, Bytes: 60 << 20, Inodes: 50}, {Kind: Logs, Bytes: 1, Inodes: 1}}
	for name, c := range map[string]struct {
		disk Disk
		want string
	}{
		"healthy":        {Disk{Space: disk.Space{Total: 1000, Free: 110}, Inodes: 1000, FreeInodes: 70}, ""},
		"small trash":    {Disk{Space: low, Usage: []Share{{Kind: Volumes, Bytes: 90 << 20, Inodes: 1}, {Kind: Trash, Bytes: 1 << 20, Inodes: 1}}}, "| free some space"},
		"no figures":     {Disk{}, ""},
		"system image":   {Disk{Space: low, ReadOnly: true}, ""},
		"space":          {Disk{Space: low, Usage: usage}, "out of space: 8.0 MiB of 100 MiB are free; used by the trash of volumes (60 MiB), volumes (30 MiB) |"},
		"trash":          {Disk{Space: low, Usage: usage}, "kelp volume purge deletes"},
		"inodes":         {Disk{Inodes: 1000, FreeInodes: 49, Usage: usage}, "out of inodes: 49 of 1000 are free; used by volumes (900), the trash of volumes (50) |"},
		"full":           {Disk{Space: low, Err: unix.ENOSPC}, "disk-low"},
		"quota":          {Disk{Err: unix.EDQUOT}, "disk-full"},
		"dead":           {Disk{Err: unix.EIO}, "disk-failing"},
		"no evidence":    {Disk{Err: errors.New("signal: killed")}, "check-failed"},
		"counters":       {Disk{Btrfs: &Btrfs{Errors: []DeviceErrors{{Device: "/dev/sdb", Read: 3}}}}, "/dev/sdb (write 0, read 3,"},
		"metadata":       {Disk{Btrfs: &Btrfs{MetadataSize: 1 << 30, MetadataFree: 100 << 20, Unallocated: 1 << 20}}, "disk-metadata-low"},
		"metadata grows": {Disk{Btrfs: &Btrfs{MetadataSize: 1 << 30, Unallocated: 1 << 30}}, ""},
	} {
		problems := c.disk.Problems()
		if got := textOf(problems); !strings.Contains(got, c.want) || len(problems) != min(len(c.want), 1) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestWritesFollowTheUseOfADisk(t *testing.T) {
	for _, c := range []struct {
		role   Role
		growth int64 // each minute
		want   int   // in a day
	}{{Datastore, 0, 1440}, {Data, 1 << 20, 144}, {Data, 0, 1}} {
		var last check
		writes := 0
		for minute := range int64(1440) {
			now := time.Unix(minute*60, 0)
			if d := (Disk{Role: c.role, Used: minute * c.growth}); last.mustWrite(d, now) {
				last = check{written: now, used: d.Used}
				writes++
			}
		}
		if writes != c.want {
			t.Errorf("%+v: %d writes", c, writes)
		}
	}
}
