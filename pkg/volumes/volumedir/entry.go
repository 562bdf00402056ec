package volumedir

import (
	"crypto/rand"
	"regexp"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/volumes/internal/descent"
)

// Reason is why data is in the trash.
type Reason string

// The reasons.
const (
	ClaimDeleted Reason = "deleted"
	DataReplaced Reason = "replaced" // by a restore or an undelete
	VolumeMoved  Reason = "moved"
	Converted    Reason = "converted" // into a subvolume, for a standby copy
	StandbyEnded Reason = "standby"
)

// Origin is what the leader tells a node about data that goes to the trash. It is empty in entries
// that a leader of format 3 has caused.
type Origin struct {
	Claim  string `json:"claim,omitempty"` // namespace/name
	Reason Reason `json:"reason,omitempty"`
	Shape  Shape  `json:"shape,omitzero"`
	// Stamp is the history of the data. It is empty before the first backup or transfer, and before format 7.
	Stamp descent.Stamp `json:"stamp,omitempty"`
	// Until is when pods could last write to the data, by the clock that also dates backups. It is zero if
	// the leader does not know that, and in entries of format 4.
	Until time.Time `json:"until,omitzero"`
	// MovedTo is the node that has got the volume, if the reason is a move.
	MovedTo string `json:"movedTo,omitempty"`
	// Move is the ID of that move, and the run with which it has stamped its target. Format 5 leaves it out.
	Move string `json:"move,omitempty"`
	// CopyOf is set for a standby copy. It is the UUID of its source, a subvolume on the node in Shape.
	CopyOf string `json:"copyOf,omitempty"`
	// Copy says which copy of its pair that is. It is zero if a server with format 5 has put it there.
	Copy Mark `json:"copy,omitzero"`
	// Diverged is set for a copy that can have writes which the volume lacks. Its reason is
	// NodeLost.
	Diverged bool `json:"diverged,omitempty"`
	// Forgotten is set together with Diverged if a restore of the cluster has parted the data from its claim.
	Forgotten bool `json:"forgotten,omitempty"`
	// Undated is set together with Diverged if a recovery has passed over the copy. Only format 6 writes it.
	Undated bool `json:"undated,omitempty"`
	// SourceLeft is set for a standby copy whose source has left its node with all writes of the copy, as in
	// a move. What happens to the disk of that node afterwards says nothing about the volume.
	SourceLeft bool `json:"sourceLeft,omitempty"`
}

// IsStandby reports whether the data is or was a standby copy.
func (o Origin) IsStandby() bool { return o.CopyOf != "" }

// Descent returns what orders the data among the other copies of its volume.
func (o Origin) Descent() descent.Copy {
	c := descent.Copy{Kind: descent.Directory, Stamp: o.Stamp, Diverged: o.Diverged}
	switch {
	case o.IsStandby():
		c.Kind = descent.Standby
	case o.Diverged:
	case o.Reason == VolumeMoved, o.Reason == Converted:
		c.Kind = descent.Source
	}
	return c
}

// Shape is what is needed to create a claim and its PersistentVolume again.
type Shape struct {
	OfClaim  Metadata `json:"ofClaim,omitzero"`
	OfVolume Metadata `json:"ofVolume,omitzero"`

	Node        string                               `json:"node"`
	NodePath    string                               `json:"nodePath,omitempty"` // "" for the default directory
	Class       string                               `json:"class"`
	Bytes       int64                                `json:"bytes"` // requested
	AccessModes []corev1.PersistentVolumeAccessMode  `json:"accessModes"`
	Policy      corev1.PersistentVolumeReclaimPolicy `json:"policy"`
	HostPath    bool                                 `json:"hostPath,omitempty"` // else its type is local
}

// ShapeOf returns the shape of a PersistentVolume.
func ShapeOf(pv *corev1.PersistentVolume) Shape {
	nodePath := NodePathOf(PathOf(pv))
	if IsStatic(pv) {
		nodePath = ""
	}
	return Shape{
		Node: NodeOf(pv), NodePath: nodePath, Class: pv.Spec.StorageClassName, Bytes: pv.Spec.Capacity.Storage().Value(),
		AccessModes: pv.Spec.AccessModes, Policy: pv.Spec.PersistentVolumeReclaimPolicy, HostPath: pv.Spec.HostPath != nil,
		OfVolume: MetadataOf(pv.ObjectMeta),
	}
}

// Entry is a former volume in the trash.
type Entry struct {
	ID string `json:"id"`
	Origin
	Directory string    `json:"directory"` // the name that it had
	Deleted   time.Time `json:"deleted"`
}

// validID matches the IDs of entries.
var validID = regexp.MustCompile(`^[a-z2-7]{10}$`)

// ValidID reports whether an entry of the trash could have this ID.
func ValidID(id string) bool { return validID.MatchString(id) }

// NewID returns a random ID for an entry.
func NewID() string { return strings.ToLower(rand.Text()[:10]) }

// newEntry returns the entry for the data of a volume. Its name gives the claim, unless origin does.
func newEntry(name string, origin Origin) Entry {
	if origin.Claim == "" {
		origin.Claim = ClaimOf(name)
	}
	return Entry{ID: NewID(), Origin: origin, Directory: name, Deleted: time.Now()}
}
