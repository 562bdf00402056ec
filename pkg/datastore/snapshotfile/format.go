package snapshotfile

import (
	"fmt"
	"time"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// Format is the format that is written. Newer ones cannot be read.
//
// Format 1 has no MAC, and its hash does not separate the entries. The first release with format 2
// writes the number 1, too, and reads no other one. So a file with that number has format 2 if it
// has a MAC. Format 3 is encrypted, and has files. Later formats have the same layout. Their numbers
// stop an earlier release before it replaces its data with a cluster state that it cannot start on.
const Format = 8

// encryptedSince is the first format with encrypted content.
const encryptedSince = 3

// The entries of the archive.
const (
	metadataEntry = "metadata.json"
	sealedEntry   = "keys.sealed"
	filePrefix    = "files/"
	missingEntry  = "missing.json"
	pagePrefix    = "pages/"
	summaryEntry  = "summary.json"
)

// A page is written when it has pageBytes, so it exceeds that by one object at most. Entries larger
// than maxEntry are rejected.
const (
	pageBytes = 1 << 20
	maxEntry  = 64 << 20
)

// Metadata describes where a snapshot comes from.
type Metadata struct {
	Format     int       `json:"format"`
	Cluster    string    `json:"cluster"`   // UID of namespace kube-system
	CAHash     string    `json:"authority"` // SHA-256 of the server CA
	Kelp       string    `json:"kelp"`
	Kubernetes string    `json:"kubernetes"`
	Datastore  string    `json:"datastore"`
	Node       string    `json:"node"`
	Reason     string    `json:"reason"`
	Pinned     bool      `json:"pinned,omitempty"` // never deleted by retention
	Created    time.Time `json:"created"`
	// Follows has the dates after Created that earlier snapshots have. The clock was set back then.
	Follows []time.Time `json:"follows,omitempty"`
	// Settings are the cluster-wide settings.
	Settings map[string][]string `json:"settings,omitempty"`
	// Epoch is the restore generation of the data. A restore starts a newer one, on new machines
	// too.
	Epoch fencing.Epoch `json:"epoch,omitzero"`
	// Volumes is nil if the snapshot was saved without volumes.
	Volumes *Volumes `json:"volumes,omitempty"`
	// VolumesFailed is set if the snapshot was to have volumes, and their backup failed as a whole.
	VolumesFailed bool `json:"volumesFailed,omitempty"`
	// Twins are the other servers that have saved this snapshot, too. There, Original is its name without extensions.
	Twins    []string `json:"twins,omitempty"`
	Original string   `json:"original,omitempty"`
	// Namespace is set if the snapshot contains only that namespace, and the cluster-wide objects that it needs.
	Namespace string `json:"namespace,omitempty"`
}

// ErrOneNamespace returns the error for a restore of the cluster from a snapshot of one namespace.
func ErrOneNamespace(snapshot, namespace string) error {
	return hint.Wrap(fmt.Errorf("snapshot %s contains only namespace %s, so the cluster cannot be restored from it", snapshot, namespace),
		"restore its objects with: kelp snapshot restore --namespace "+namespace)
}

// LacksVolumes reports whether the snapshot has fewer consistent backups of volumes than it was to have.
func (m Metadata) LacksVolumes() bool {
	hasFailedFreeze := m.Volumes != nil && m.Volumes.NotConsistent > 0
	return hasFailedFreeze || m.NeedsRetry()
}

// NeedsRetry reports whether the snapshot lacks volumes that another attempt can add. A freeze that has timed out does
// not count: it would probably fail again, and each attempt stops the pods.
func (m Metadata) NeedsRetry() bool {
	if m.Volumes == nil {
		return m.VolumesFailed
	}
	return m.Volumes.Lacking > 0 || m.Volumes.Unfrozen
}

// Volumes describes the backups of volumes that belong to a snapshot. Their data is not in the file.
type Volumes struct {
	// NotConsistent is how many backups in Count are not consistent, because their freeze has failed.
	NotConsistent int `json:"notConsistent,omitempty"`
	// Unfrozen is set if one of them has frozen no pod, as when the pod started during the backup.
	Unfrozen bool `json:"unfrozen,omitempty"`

	Name    string `json:"name"` // of their record in the cluster state
	Count   int    `json:"count"`
	Lacking int    `json:"lacking"` // how many more could not be backed up
	Bytes   int64  `json:"bytes"`   // of their files
	// NoRoom counts the further volumes that do not fit into the directory. Another attempt would not add them, so
	// the snapshot counts as complete without them.
	NoRoom int `json:"noRoom,omitempty"`
}

// header is the part of Metadata that is not encrypted. Each release reads its first two fields.
type header struct {
	Format int    `json:"format"`
	Kelp   string `json:"kelp"`
	CAHash string `json:"authority"`
}

// Summary describes the content of a snapshot.
type Summary struct {
	Revision int64  `json:"revision"`
	Keys     int    `json:"keys"`
	Bytes    int64  `json:"bytes"`  // of keys and values
	SHA256   string `json:"sha256"` // of everything before the summary, uncompressed
	// MAC authenticates SHA256, and with it the whole snapshot: see Seal.
	MAC []byte `json:"mac"`
}

// Seal is what only a server of the cluster can add to a snapshot.
type Seal struct {
	// Keys are the cluster's keys, encrypted with the secret of the server token.
	Keys []byte
	// MAC returns the authentication code for the SHA-256 of a snapshot. It is nil for format 1.
	MAC func(sha256 string) ([]byte, error)
	// Passphrase encrypts everything but the header and Keys. It must be a random key: see workFactor.
	Passphrase string
}

// InvalidError is returned for a snapshot that cannot be used.
type InvalidError struct {
	File   string
	Reason string
	cause  error
}

// Error returns the file and the reason.
func (e *InvalidError) Error() string { return fmt.Sprintf("snapshot %s %s", e.File, e.Reason) }

// Unwrap returns the cause, if it is known.
func (e *InvalidError) Unwrap() error { return e.cause }

// Hint returns how to find another snapshot.
func (e *InvalidError) Hint() string { return "list other snapshots with: kelp snapshot list" }
