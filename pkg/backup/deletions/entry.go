package deletions

import (
	"cmp"
	"fmt"
	"regexp"
	"time"

	"github.com/kelp-project/kelp/pkg/backup/store"
)

// Reason is the reason in the metadata of these snapshots.
const Reason = "before-deletion"

// Entry describes the snapshot of one burst of deletions in one namespace.
type Entry struct {
	Name      string `json:"name"` // without an extension
	Namespace string `json:"namespace"`
	Cluster   string `json:"cluster"` // UID of namespace kube-system
	// Epoch is the number of restores and resets of the cluster. Only revisions of the same epoch can be compared.
	Epoch int64 `json:"epoch"`
	// Revision is the state that the snapshot contains, which lasted until Created.
	Revision int64     `json:"revision"`
	Created  time.Time `json:"created"`
	// LastRevision and Ended belong to the last deletion of the burst so far.
	LastRevision int64     `json:"lastRevision"`
	Ended        time.Time `json:"ended"`
	// Claims are all claims in the snapshot. At least one is bound.
	Claims []Claim `json:"claims"`
	Size   int64   `json:"size"` // of the file, in bytes
	// Servers have the file. Only a Client sets them.
	Servers []string `json:"servers,omitempty"`
}

// Claim is a claim in a snapshot.
type Claim struct {
	Name    string    `json:"name"`
	Volume  string    `json:"volume,omitempty"` // the PersistentVolume, or "" if the claim was not bound
	Created time.Time `json:"created"`
}

// namePattern matches no snapshot of the cluster, because those end with a date.
var namePattern = regexp.MustCompile(`^deleted-([a-z0-9-]+)-[0-9]+-[0-9]+$`)

func nameOf(namespace string, epoch, revision int64) string {
	return fmt.Sprintf("deleted-%s-%d-%d", namespace, epoch, revision)
}

// NamespaceOf returns the namespace in the name of such a snapshot, or "" for any other name. The name may have the
// extension of the file.
func NamespaceOf(name string) string {
	match := namePattern.FindStringSubmatch(store.ObjectName(name))
	if match == nil {
		return ""
	}
	return match[1]
}

// compareEntries puts the oldest first. The clock can have been set back, so it compares no dates.
func compareEntries(a, b Entry) int {
	return cmp.Or(cmp.Compare(a.Epoch, b.Epoch), cmp.Compare(a.Revision, b.Revision), cmp.Compare(a.Name, b.Name))
}
