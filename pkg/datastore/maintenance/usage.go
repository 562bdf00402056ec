package maintenance

import (
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// Usage is the size of a database and of its disk.
type Usage struct {
	Size     int64 `json:"size"`            // bytes of the database
	InUse    int64 `json:"inUse,omitempty"` // bytes that contain data
	Quota    int64 `json:"quota,omitempty"` // bytes, 0 for none
	DiskFree int64 `json:"diskFree,omitempty"`
	DiskSize int64 `json:"diskSize,omitempty"`
	Alarm    bool  `json:"alarm,omitempty"` // etcd rejects writes

	HasLeader bool `json:"hasLeader,omitempty"` // of the etcd cluster
	Voters    int  `json:"voters,omitempty"`    // etcd members with a vote
	Learners  int  `json:"learners,omitempty"`
}

// countMembers sets the number of voters and learners.
func (u *Usage) countMembers(ctx context.Context, client *clientv3.Client) error {
	list, err := client.MemberList(ctx)
	if err != nil {
		return fmt.Errorf("list etcd members: %w", err)
	}
	for _, m := range list.Members {
		if m.IsLearner {
			u.Learners++
		} else {
			u.Voters++
		}
	}
	return nil
}

// minDiskFree returns how many bytes of a disk must be free for a single member to accept writes:
// the size of one file of etcd's log, or 5 % of a small disk.
func minDiskFree(disk int64) int64 { return min(64<<20, disk/20) }

// mustStopWrites reports whether the disk is so full that etcd could exit at one of the next
// writes. In a cluster the other members continue instead.
func (u Usage) mustStopWrites() bool {
	return u.Voters == 1 && u.Learners == 0 && u.DiskSize > 0 && u.DiskFree < minDiskFree(u.DiskSize)
}

func (u Usage) problem() error {
	switch {
	case u.Alarm && u.Size*100 < u.Quota*disarmPercent:
		return health.DatastoreReadOnly.Wrap(fmt.Errorf("datastore is read-only: only %s left on its disk; free up space", printable.Size(u.DiskFree)))
	case u.Alarm:
		return health.DatastoreReadOnly.Wrap(fmt.Errorf("datastore is read-only: the database has reached its quota (%s of %s); delete objects", printable.Size(u.Size), printable.Size(u.Quota)))
	case u.Quota > 0 && u.Size*100 >= u.Quota*warnPercent:
		return health.DatastoreNearQuota.Wrap(fmt.Errorf("database uses %d %% of its quota (%s of %s); delete objects before the datastore becomes read-only", u.Size*100/u.Quota, printable.Size(u.Size), printable.Size(u.Quota)))
	case u.DiskSize > 0 && u.DiskFree < lowDiskBytes && u.DiskFree*100 < u.DiskSize*lowDiskPercent:
		return health.DatastoreDiskLow.Wrap(fmt.Errorf("only %s left on the disk of the datastore; free up space before writes fail", printable.Size(u.DiskFree)))
	}
	return nil
}

// Summary returns the size of the database, its quota and the free space of the disk.
func (m *Manager) Summary() string {
	u := m.Usage()
	text := printable.Size(u.Size)
	if u.InUse > 0 && u.InUse < u.Size {
		text += fmt.Sprintf(", %d %% of it in use", u.InUse*100/u.Size)
	}
	if u.Quota > 0 {
		text += fmt.Sprintf(", %d %% of its quota of %s", u.Size*100/u.Quota, printable.Size(u.Quota))
	}
	if u.DiskSize > 0 {
		text += fmt.Sprintf("; %s free on the disk", printable.Size(u.DiskFree))
	}
	return text
}
