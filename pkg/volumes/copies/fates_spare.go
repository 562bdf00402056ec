package copies

import (
	"cmp"
	"path/filepath"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/volumes/internal/descent"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Witnesses returns the nodes whose surveys Fates needs, each with the moves and entries about which it is asked.
func Witnesses(f Facts, all map[string][]Copy) map[string][]string {
	asked := map[string][]string{}
	for _, list := range all {
		for _, c := range list {
			if c.Kind != Trash || !c.Entry.IsSuperseded() {
				continue
			}
			pv, _ := f.successorOf(c)
			if pv == nil {
				continue
			}
			for _, node := range slices.Compact([]string{volumedir.NodeOf(pv), witnessOf(c.Entry.Entry)}) {
				if node != "" {
					asked[node] = append(asked[node], arrivalOf(c.Entry.Entry))
				}
			}
		}
	}
	return asked
}

// witnessOf returns the node that has received or sent the data of an entry, or "".
func witnessOf(e volumedir.Entry) string {
	if e.IsStandby() {
		return e.Shape.Node
	}
	return e.MovedTo
}

// arrivalOf returns the name under which a disk records that it has got the data of an entry.
func arrivalOf(e volumedir.Entry) string { return cmp.Or(e.Move, e.ID) }

// successorOf returns the local volume that an entry was a copy of, else the one that its claim has now, else nil.
// It returns false while that claim lacks its volume.
func (f Facts) successorOf(c Copy) (_ *corev1.PersistentVolume, isKnown bool) {
	pv := f.volumeNamed(c.Volume)
	if claim := f.ClaimsByName[c.Claim]; pv == nil && claim != nil {
		pv = f.volumeNamed(claim.Spec.VolumeName)
		if pv == nil {
			return nil, false
		}
	}
	if pv == nil || f.Volumes[pv.Name] == nil || volumedir.IsStatic(pv) {
		return nil, true
	}
	return pv, true
}

// whyOfSpare returns why a former standby copy, or the source of a move or conversion, stays or may go. It may go
// only if the node of its claim shows the volume now, or if its claim was deleted and a newer copy is left.
func (f Facts) whyOfSpare(c Copy, isLast bool) volumedir.Why {
	pv, isKnown := f.successorOf(c)
	if !isKnown {
		return volumedir.WhyOutOfReach
	}
	isOfDeleted := pv == nil || pv.Name != c.Volume && identityOf(pv).Origin != c.Origin
	switch {
	case isOfDeleted && isLast:
		return volumedir.WhyLastOfDeleted
	case isOfDeleted && f.Nodes[c.Node].Err != nil: // its place among the other copies is not known
		return volumedir.WhyOutOfReach
	case pv == nil:
		return volumedir.WhyDeleted
	}
	survey := f.Retention.Surveys[volumedir.NodeOf(pv)]
	subvolume, isPresent := survey.Volumes[filepath.Base(volumedir.PathOf(pv))]
	if !isPresent || survey.ReadOnly { // a dead disk can show the volume from its cache
		return volumedir.WhyOutOfReach
	}
	entry := c.Entry.Descent()
	entry.Released = isOfDeleted
	current := descent.Copy{Kind: descent.Directory, Stamp: survey.Stamps[pv.Name]}
	isExpendable := descent.MayDelete(entry, current)
	switch {
	case isExpendable && !c.Entry.IsStandby() && isOfDeleted:
		return volumedir.WhyDeleted
	case isExpendable && !c.Entry.IsStandby(), survey.Arrivals[arrivalOf(c.Entry.Entry)]:
		return volumedir.WhySuperseded
	case !isExpendable && entry.Stamp.IsRecorded() && current.Stamp.IsRecorded():
		return volumedir.WhyDiverged
	}
	return f.whyByWitness(c.Entry.Entry, pv, subvolume)
}

// whyByWitness decides by whether the node that received or sent the data of an entry still knows of that data. The
// stamps cannot answer if one is missing, nor for the last writes in a standby copy.
func (f Facts) whyByWitness(e volumedir.Entry, pv *corev1.PersistentVolume, subvolume string) volumedir.Why {
	witness := witnessOf(e)
	if witness == "" {
		return volumedir.WhySuperseded
	}
	gone := f.Retention.Gone[witness]
	// If the PersistentVolume has never been there, it is from an earlier snapshot, and its directory may be, too.
	isForgotten := pv.Name == volumedir.VolumeOf(e.Directory) && !slices.Contains(volumedir.ShapeOf(pv).Nodes(), witness)
	hasVolume := witness == volumedir.NodeOf(pv)
	switch {
	case gone && isForgotten:
		return volumedir.WhyDiverged
	case gone && !hasVolume, e.Move == "" && !e.IsStandby(), e.SourceLeft && subvolume != e.CopyOf:
		return volumedir.WhySuperseded // no further comparison is possible
	}
	survey, hasResponded := f.Retention.Surveys[witness]
	isConfirmed := survey.Arrivals[arrivalOf(e)]
	mayHaveOtherDisk := !hasVolume
	if e.IsStandby() {
		isConfirmed = survey.Covers(e.ID, e.Copy)
		mayHaveOtherDisk = survey.Unsuited != ""
	}
	switch {
	case hasResponded && isConfirmed:
		return volumedir.WhySuperseded
	case !hasResponded, mayHaveOtherDisk:
		return volumedir.WhyOutOfReach
	}
	return volumedir.WhyDiverged
}
