package copies

import (
	"cmp"
	"fmt"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/internal/descent"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Kind is where a copy is.
type Kind string

// The kinds.
const (
	Directory Kind = "directory" // in the storage directory of a node
	Trash     Kind = "trash"
	Backup    Kind = "backup"
	Standby   Kind = "standby" // on a server that gets the changes of the volume
)

// State says whether a recovery may take a copy without the decision of a person.
type State string

// The states.
const (
	Usable State = "usable"
	InUse  State = "in-use" // it is the directory that the claim has now
	// Damaged is a backup in a repository that is damaged or missing. It may still restore.
	Damaged State = "damaged"
	// NotConsistent is a backup whose freeze has failed, whatever the state of its repository. It restores without an
	// error, and an application can then start with wrong data.
	NotConsistent State = "not-consistent"
	// Replaced is data that a person has replaced with other data, as after a bad migration.
	Replaced State = "replaced"
	// Undated is an entry that a recovery of format 6 has passed over on a guess. Its date can be wrong.
	Undated State = "undated"
	// Unconfirmed is on a node that is not known to have had a volume of the claim. Any node can list
	// data for any claim.
	Unconfirmed State = "unconfirmed"
	// Released is the directory of a PersistentVolume whose claim was deleted.
	Released State = "released"
	// Unreachable is on a node that does not respond, or is lost.
	Unreachable State = "unreachable"
	// Gone is a backup or a retained directory on the disk of a machine that has left the cluster.
	Gone State = "gone"
)

// Identity tells a volume from an earlier or later one whose claim has the same name.
type Identity struct {
	// Volume is the name of the PersistentVolume.
	Volume string
	// Origin is the name of the PersistentVolume in which the data began. It follows the data through
	// undeletes and restores.
	Origin string
}

// IdentityOf returns the identity of the volume with a name and a shape.
func IdentityOf(name string, s volumedir.Shape) Identity {
	return Identity{Volume: name, Origin: s.FirstName(name)}
}

// Copy is the data of a claim at one time.
type Copy struct {
	Kind  Kind
	State State
	Claim string // namespace/name
	Identity
	// Time is until when the copy has all writes. It is the time of the listing for a directory that is
	// InUse or Unreachable.
	Time  time.Time
	Bytes int64  // -1 if it is not known
	Node  string // that has it on its disk; "" for a bucket

	Path   string            // of a Directory, if its node has responded
	Entry  job.Deleted       // of the Trash, or what a Standby would be there
	Backup repository.Stored // of a Backup

	descent    descent.Copy
	subvolume  string // the UUID, if it is one and is in a storage directory or a trash
	fromFuture bool   // a wrong clock has dated it
	// abandoned has the events that the source of a standby copy had lost when it sent that copy.
	abandoned    []descent.Position
	silence      error // why the node of an Unreachable copy has not listed it, or the server of a backup does not respond
	onLostServer bool  // that server is declared lost
	rank         int   // in a choice; a newer copy has a higher rank
}

// IsOf reports whether the copy has data of a volume. What has left the directory of a PersistentVolume
// belongs to it even if an undelete has changed its origin since.
func (c Copy) IsOf(v Identity) bool {
	leftItsDirectory := c.Kind != Backup && c.Volume == v.Volume
	return c.Origin == v.Origin || leftItsDirectory
}

// hasDiverged reports whether pods have written to the copy while the claim went on elsewhere. It can
// have writes that even later copies lack.
func (c Copy) hasDiverged() bool { return c.isStray() || c.Entry.Reason == volumedir.NodeLost }

// isStray reports whether the copy is a directory to which no PersistentVolume leads.
func (c Copy) isStray() bool {
	isOffered := c.State == Usable || c.State == Unconfirmed
	return c.Kind == Directory && isOffered
}

// isSetAside reports whether a person or a recovery has chosen other data in place of the copy.
func (c Copy) isSetAside() bool { return c.State == Replaced || c.State == Undated }

func (c Copy) same(other Copy) bool {
	return c.Kind == other.Kind && c.Node == other.Node && c.Volume == other.Volume && c.Entry.ID == other.Entry.ID && c.Backup.ID == other.Backup.ID &&
		c.NodePath() == other.NodePath()
}

// String names the copy and the time of its data, as a part of a sentence.
func (c Copy) String() string {
	at := c.Time.UTC().Format(time.RFC3339)
	switch {
	case c.Kind == Backup:
		return fmt.Sprintf("the backup in %s, with data from %s", c.Backup.Set, at)
	case c.Kind == Trash:
		return fmt.Sprintf("%s in the trash of node %s, with data from %s", c.Entry.ID, c.Node, at)
	case c.Kind == Standby:
		return fmt.Sprintf("the standby copy on node %s, with data from %s", c.Node, at)
	case c.State == InUse:
		return "the current data on node " + c.Node
	case c.State == Unreachable:
		return "the directory on node " + c.Node
	}
	return fmt.Sprintf("directory %s on node %s, with data from %s", job.Reason(c.Path), c.Node, at)
}

// Caveat returns why a recovery does not take the copy by itself, or "".
func (c Copy) Caveat() string {
	switch c.State {
	case Damaged:
		return c.Damage()
	case NotConsistent:
		if damage := c.Damage(); damage != "" {
			return "it is not consistent, and " + damage
		}
		return "it is not consistent"
	case Replaced:
		return "a restore, undelete or import has replaced it"
	case Undated:
		return "an earlier recovery has passed it over"
	case Unconfirmed:
		return "node " + c.Node + " is not known to have had the volume"
	case Released:
		return "it belongs to the released PersistentVolume " + c.Volume
	case Unreachable:
		return "node " + c.Node + " " + describeSilence(c.silence)
	case Gone:
		return "server " + c.Node + " has left the cluster"
	}
	return ""
}

// Damage returns what is wrong with the repository of a backup, or "".
func (c Copy) Damage() string {
	switch r := c.Backup.Repository; {
	case r.Missing():
		return "its repository is missing"
	case r.Problem != "":
		return "its repository is damaged"
	}
	return ""
}

// Command returns the command that gives the claim this copy, or "" if there is none.
func (c Copy) Command() string {
	switch {
	case c.State == Unreachable, c.State == Gone, c.State == InUse:
		return ""
	case c.Kind == Backup:
		return fmt.Sprintf("kelp volume restore %s --snapshot %s", c.Claim, c.Backup.Set)
	case c.Kind == Trash, c.Kind == Standby:
		return fmt.Sprintf("kelp volume undelete %s --id %s", c.Claim, c.Entry.ID)
	}
	return ""
}

// BackupsOf returns the backups of a volume among the copies of its claim, without those that are gone.
func BackupsOf(all []Copy, v Identity) (list []repository.Stored) {
	for _, c := range all {
		if c.Kind == Backup && c.State != Gone && c.IsOf(v) {
			list = append(list, c.Backup)
		}
	}
	return list
}

// NodePath returns the node path that has a directory or an entry of the trash, or "".
func (c Copy) NodePath() string { return cmp.Or(volumedir.NodePathOf(c.Path), c.Entry.NodePath) }
