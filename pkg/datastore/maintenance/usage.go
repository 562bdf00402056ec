package maintenance

import (
	"context"
	"errors"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/datastore/room"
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
	Alarm    bool  `json:"alarm,omitempty"` // the datastore rejects writes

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

// rejection returns the problem of a datastore that rejects writes because of its disk, or nil.
func rejection(level room.Level, fault health.Code) error {
	var cause string
	switch {
	case level == room.All:
		return nil
	case level == room.SmallChanges:
		cause = "datastore rejects new and large objects: its disk is full; scaling and deleting still work; free up space"
	case level == room.Deletions:
		cause = "datastore rejects all writes except deletions: its disk is full; free up space"
	case fault == health.DiskFull:
		cause = "writes to the datastore fail: its disk is full; free up space"
	default:
		return fault.Wrap(errors.New("writes to the datastore fail: its disk is read-only or reports errors"))
	}
	return health.DatastoreReadOnly.Wrap(errors.New(cause))
}

func (u Usage) problem() error {
	switch {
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
