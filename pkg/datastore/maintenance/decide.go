package maintenance

import (
	"cmp"
	"slices"
	"time"
)

const (
	// warnPercent is the share of the quota from which on Ready fails, early enough to act.
	warnPercent = 70
	// disarmPercent is the share of the quota below which the NOSPACE alarm is disarmed.
	disarmPercent = 90
	// minFreeBytes is the free space that a database must contain to be defragmented. The member
	// does not respond meanwhile, for about a second per GB.
	minFreeBytes = 64 << 20
	// defragInterval is the minimum time between two defragmentations of a member, unless there is
	// an alarm.
	defragInterval = 30 * time.Minute
)

// Member is the database of an etcd member.
type Member struct {
	ID           uint64
	Name         string
	URL          string
	Leader       bool
	Learner      bool
	Size         int64     // bytes of the file
	InUse        int64     // bytes that contain data
	Quota        int64     // bytes
	Defragmented time.Time // the last time, zero if unknown
}

func (m Member) free() int64 { return m.Size - m.InUse }

func (m Member) tooLargeToDisarm() bool { return m.Quota > 0 && m.Size*100 >= m.Quota*disarmPercent }

// due reports whether to defragment the database now.
func (m Member) due(alarm bool, now time.Time) bool {
	pause := defragInterval
	if m.Learner { // serves no clients, and does not know when the leader has compacted
		pause = interval
	}
	// Freed pages can count as used until the next write, and the alarm prevents writes.
	if alarm && m.tooLargeToDisarm() && now.Sub(m.Defragmented) >= pause {
		return true
	}
	full := m.Quota > 0 && m.Size*100 >= m.Quota*warnPercent
	gain := m.free() >= minFreeBytes && m.free()*2 >= m.Size || full && m.free()*10 >= m.Size
	return gain && (alarm || now.Sub(m.Defragmented) >= defragInterval)
}

// dueMembers returns the voters to defragment now. The leader is the last one. Learners defragment
// themselves.
func dueMembers(members []Member, alarm bool, now time.Time) []Member {
	members = slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return m.Learner || !m.due(alarm, now) })
	slices.SortStableFunc(members, func(a, b Member) int { return cmp.Compare(rank(a), rank(b)) })
	return members
}

func rank(m Member) int {
	if m.Leader {
		return 1
	}
	return 0
}

// belowQuota reports whether all databases are small enough to disarm the alarm. That of the
// leader must be among them.
func belowQuota(members []Member) bool {
	for _, m := range members {
		if m.tooLargeToDisarm() {
			return false
		}
	}
	return slices.ContainsFunc(members, func(m Member) bool { return m.Leader })
}
