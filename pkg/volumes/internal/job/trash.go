package job

import (
	"path/filepath"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Deleted is data in the trash of a node.
type Deleted struct {
	volumedir.Entry
	Node string `json:"node"`
	// NodePath has the trash, or is "" for the default directory.
	NodePath string `json:"nodePath,omitempty"`
	Bytes    int64  `json:"bytes"` // on the disk, or -1 if the node has not measured it in time
	// Expires is the earliest time at which the node deletes it, unless space is short. A server derives it from Fate.
	Expires time.Time      `json:"expires,omitzero"`
	Fate    volumedir.Fate `json:"fate,omitzero"`
	// Subvolume is the UUID of the data, if that is a subvolume of btrfs.
	Subvolume string `json:"subvolume,omitempty"`
	// Changed is the last change of a file that the node has seen. It is set only for data of a lost node.
	Changed time.Time `json:"changed,omitzero"`
	// AgeSeconds is for how long kelp has run on the node since the deletion.
	AgeSeconds int64 `json:"ageSeconds,omitempty"`
	// Empty is set if no file in the data of a deleted claim has any content.
	Empty bool `json:"empty,omitempty"`
}

// Age returns AgeSeconds as a duration.
func (d Deleted) Age() time.Duration { return time.Duration(d.AgeSeconds) * time.Second }

// IsEmpty reports whether the entry is known to contain no data.
func (d Deleted) IsEmpty() bool { return d.Empty || d.Bytes == 0 }

// DataTime returns until when the entry has all writes. A lost node puts its data into the trash only when
// it returns, which can be weeks later.
func (d Deleted) DataTime() time.Time {
	switch {
	case !d.Changed.IsZero():
		return d.Changed
	case !d.Until.IsZero():
		return d.Until
	}
	return d.Deleted
}

// MeasureTrashTimeout is how long a node measures its trash before it lists the rest without sizes.
const MeasureTrashTimeout = 5 * time.Second

// Tree describes a directory with all that is in it.
type Tree struct {
	Bytes int64 `json:"bytes,omitempty"` // on the disk, or 0 if the node has not measured it in time
	// Changed is the last change that the node has seen in that time.
	Changed time.Time `json:"changed,omitzero"`
}

// Disk is the file system of a node's volumes, in bytes.
type Disk struct {
	Total   int64 `json:"total"`
	Free    int64 `json:"free"`
	Reserve int64 `json:"reserve"`
}

// Room is the space that a new standby copy needs.
type Room struct {
	Bytes int64 `json:"bytes,omitempty"`
}

// TreeID names the directory of a volume in a date job: by its path in a node path, and otherwise by its name.
func TreeID(path string) string {
	if volumedir.NodePathOf(path) != "" {
		return path
	}
	return filepath.Base(path)
}
