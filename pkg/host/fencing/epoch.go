package fencing

import (
	"crypto/rand"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// Epoch is the restore generation of a cluster's data. Each restore of a snapshot and each reset to
// one server starts a new one. A cluster that was never restored has the zero Epoch. A server whose
// epoch is superseded moves its data to a backup directory and joins the cluster again.
type Epoch struct {
	Number int64     `json:"number"` // of restores and resets so far
	ID     string    `json:"id"`     // differs if two servers start an epoch independently
	Reason string    `json:"reason"`
	Node   string    `json:"node"` // that started it
	At     time.Time `json:"at"`
	Past   []string  `json:"past,omitempty"` // IDs of the epochs before it, oldest first
	// Drill is set if the data is a copy for a drill. Later epochs inherit it.
	Drill *Drill `json:"drill,omitempty"`
}

// Supersedes reports whether the other epoch is an earlier one of the same history. Data of the
// other epoch is then outdated.
func (e Epoch) Supersedes(other Epoch) bool {
	return e.ID != "" && (other.ID == "" || slices.Contains(e.Past, other.ID))
}

// ConflictsWith reports whether the cluster was restored or reset on two servers independently.
// Only the user can decide which data to keep.
func (e Epoch) ConflictsWith(other Epoch) bool {
	return e.ID != other.ID && !e.Supersedes(other) && !other.Supersedes(e)
}

// Current returns the epoch of this server's data.
func Current(paths config.Paths) (e Epoch, err error) {
	_, err = atomicfile.ReadJSON(paths.Epoch, &e)
	return e, err
}

// Write writes the epoch to a file. For the zero Epoch it removes the file.
func (e Epoch) Write(path string) error {
	if e.ID == "" {
		return atomicfile.Remove(path)
	}
	return atomicfile.WriteJSON(path, e)
}

// Next returns a new epoch that supersedes this one.
func (e Epoch) Next(reason, node string, now time.Time) Epoch {
	next := Epoch{Number: e.Number + 1, ID: rand.Text(), Reason: reason, Node: node, At: now.UTC().Truncate(time.Second), Past: slices.Clone(e.Past), Drill: e.Drill}
	if e.ID != "" {
		next.Past = append(next.Past, e.ID)
	}
	return next
}
