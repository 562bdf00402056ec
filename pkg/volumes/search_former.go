package volumes

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/volumes/copies"
)

// QuickTimeout is how long a node may take to list its trash without sizes, if the caller has only a few seconds.
const QuickTimeout = 2 * time.Second

// FormerVolumes returns the volumes of deleted claims whose names have come back with other data, by claim.
func (f Found) FormerVolumes() map[string][]copies.Former {
	return copies.FormerVolumes(f.Facts, f.ByClaim)
}

// Recreated returns the result of FormerVolumes for the claims that exist, sorted by claim.
func (f Found) Recreated() (list [][]copies.Former) {
	all := f.FormerVolumes()
	for _, claim := range slices.Sorted(maps.Keys(all)) {
		if f.Facts.ClaimsByName[claim] != nil {
			list = append(list, all[claim])
		}
	}
	return list
}

// Silent returns an error for each node that has not responded, and is not known to be lost.
func (f Found) Silent() (silent []error) {
	for _, name := range slices.Sorted(maps.Keys(f.Facts.Nodes)) {
		if err := f.Facts.Nodes[name].Err; err != nil && !f.Facts.Lost[name] {
			silent = append(silent, copies.Unasked{Node: name, Cause: err})
		}
	}
	return silent
}

// AcceptedDocument has the former volumes of claims that a person has let go.
const AcceptedDocument = "volumes/accepted"

// Accepted is the content of AcceptedDocument.
type Accepted struct {
	Volumes []copies.Acceptance `json:"volumes,omitempty"`
}

// Pending returns a claim if it exists and names no volume, or nil.
func (f Found) Pending(claim string) *corev1.PersistentVolumeClaim {
	if object := f.Facts.ClaimsByName[claim]; object != nil && object.Spec.VolumeName == "" {
		return object
	}
	return nil
}

// StartOf decides whether a claim without a volume may get an empty volume.
func (f Found) StartOf(claim string) copies.Start { return copies.StartOf(f.Facts, f.ByClaim, claim) }
