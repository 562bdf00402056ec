package disks

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const (
	// noticePercent is the part of a disk above kelp's reserve in which it counts as filling. So the
	// warning comes before kelp refuses to write, and before the kubelet evicts pods.
	noticePercent = 4
	// shownKinds keeps a cause short enough for an alert.
	shownKinds = 6
)

func (d Disk) lacksSpace() bool { return d.Space.Check(d.Dir, d.Space.Total/100*noticePercent) != nil }

func (d Disk) lacksInodes() bool { return disk.FewInodes(d.FreeInodes, d.Inodes) }

// short reports whether space or inodes are running out. An image of a system has none, and needs none.
func (d Disk) short() bool {
	image := d.ReadOnly && d.Role.mayBeReadOnly()
	return !image && (d.lacksSpace() || d.lacksInodes())
}

// shortage has one text for space and one for inodes. Space goes first, because XFS and ZFS derive their
// free inodes from it.
func (d Disk) shortage() health.Problem {
	cause := "the disk"
	if d.InMemory {
		cause = "the file system in memory"
	}
	amount := func(s Share) int64 { return s.Bytes }
	top := func(s Share) portion { return s.mostBytes }
	format := printable.Size[int64]
	remedy := "free some space"
	if d.lacksSpace() {
		cause += fmt.Sprintf(" is running out of space: %s of %s are free", format(d.Space.Free), format(d.Space.Total))
	} else {
		cause += fmt.Sprintf(" is running out of inodes: %d of %d are free", d.FreeInodes, d.Inodes)
		amount = func(s Share) int64 { return s.Inodes }
		top = func(s Share) portion { return s.mostInodes }
		format = func(n int64) string { return fmt.Sprint(n) }
		remedy = "delete some files, because each file uses an inode"
	}
	shares := largest(d.Usage, amount)
	var parts []string
	for _, s := range shares {
		size := format(amount(s))
		if s.Kind == StandbyCopies {
			size = "up to " + size
		}
		if p := top(s); p.claim != "" {
			size += ", of which " + p.claim + " has " + format(p.amount)
		}
		name := string(s.Kind)
		if s.Kind == Others {
			name = "other files, as of the host or a hostPath"
		}
		parts = append(parts, fmt.Sprintf("%s (%s)", name, size))
	}
	if d.Growth != "" {
		cause += "; " + d.Growth
	}
	if len(parts) > 0 {
		cause += "; used by " + strings.Join(parts, ", ")
	}
	remedy += ": df --output=pcent,ipcent,target " + d.quoted()
	const purge = "kelp volume list --deleted shows the trash, and kelp volume purge deletes its data for good"
	switch place := slices.IndexFunc(shares, func(s Share) bool { return s.Kind == Trash }); {
	case place == 0:
		remedy = purge
	case place > 0: // it can be too small to help
		remedy += "; " + purge
	}
	return d.problem(health.DiskLow, health.Warning, cause, remedy)
}

// largest returns the shares that matter, largest first.
func largest(usage []Share, amount func(Share) int64) []Share {
	var total int64
	for _, s := range usage {
		total += amount(s)
	}
	list := slices.DeleteFunc(slices.Clone(usage), func(s Share) bool { return amount(s) <= total/200 })
	slices.SortStableFunc(list, func(a, b Share) int { return cmp.Compare(amount(b), amount(a)) })
	return list[:min(len(list), shownKinds)]
}
