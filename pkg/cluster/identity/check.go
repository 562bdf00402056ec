package identity

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/pki"
)

// Start describes a start of kelp.
type Start struct {
	Paths  config.Paths
	Server bool
	// HasData reports whether the data directory belongs to a cluster.
	HasData bool
	// Joins reports whether a start without data would join a cluster, and not create one.
	Joins   bool
	Restore string // the value of --restore
}

// observation is a start, compared with the record.
type observation struct {
	Start
	marked      bool     // the data directory has the marker of the record
	sameCluster bool     // it has the CAs of the recorded cluster
	unmounted   []string // recorded mount points without a file system
}

// MismatchError reports that the data directory does not have the data that the machine remembers.
type MismatchError struct{ text, hint string }

// Error says what was expected.
func (e *MismatchError) Error() string { return e.text }

// Hint says how to get the data back, and how to start over.
func (e *MismatchError) Hint() string { return e.hint }

// Check returns a MismatchError if a start must not use its data directory. It changes nothing.
func Check(s Start) error {
	r, err := Read(s.Paths)
	if errors.Is(err, fs.ErrPermission) {
		return nil // the start reports that it needs root
	}
	if err != nil || r.DataDir == "" {
		return err
	}
	m := readMarker(s.Paths)
	o := observation{Start: s, marked: m.ID != "" && (m.ID == r.Marker || m.Previous == r.Marker)}
	same, err := pki.IsClusterHash(s.Paths, r.Cluster)
	o.sameCluster = same || err != nil // the start reports a damaged CA
	o.unmounted = slices.DeleteFunc(slices.Clone(r.Mounts), isMount)
	return decide(r, o)
}

// Admit is Check for a start that goes on. A machine whose data was moved away may then join any
// cluster, so Admit removes its record.
func Admit(s Start) error {
	if err := Check(s); err != nil || s.HasData || !s.Joins || s.Restore != "" {
		return err
	}
	return Forget(s.Paths)
}

func decide(r Record, o observation) error {
	dir := filepath.Clean(o.Paths.DataDir)
	inPlace := dir == r.DataDir
	// The marker is on the disk of the data directory, and proves nothing about disks below it.
	partMissing := inPlace && slices.ContainsFunc(o.unmounted, func(m string) bool { return strings.HasPrefix(m, dir+"/") })
	// Agents do not store the hashes of CAs that are no longer trusted.
	ours := o.sameCluster || o.marked && !o.Server
	// A backup can be older than the marker.
	rightDisk := o.marked && !partMissing || inPlace && len(o.unmounted) == 0 && o.HasData
	found := "is an old copy of it"
	switch {
	case o.Restore != "" && o.Restore != r.Restore:
		return nil
	case rightDisk && o.HasData && ours:
		return nil
	case rightDisk && !o.HasData && o.Joins: // the operator has moved the data away
		return nil
	case !o.HasData:
		found = "does not have that data"
	case !ours:
		found = "has the data of another cluster"
	case partMissing:
		found = "lacks a part of it"
	}
	return mismatch(r, o, found)
}

func mismatch(r Record, o observation, found string) error {
	e := &MismatchError{text: fmt.Sprintf("this machine belongs to cluster %.12s with its data in %s, but %s %s", r.Cluster, r.DataDir, o.Paths.DataDir, found)}
	switch {
	case filepath.Clean(o.Paths.DataDir) != r.DataDir:
		e.hint = "set dataDir to " + r.DataDir
	case len(o.unmounted) > 0:
		e.text += ": nothing is mounted at " + strings.Join(o.unmounted, " and ")
		e.hint = "mount the disk, and the service starts by itself"
	case o.Server:
		e.hint = "put the data back, or restore a snapshot with kelp snapshot restore"
	default:
		e.hint = "put the data back"
	}
	e.hint += fmt.Sprintf("; to start with what is in %s now, even if that is nothing, run: rm %s", o.Paths.DataDir, o.Paths.Identity)
	return e
}
