package versions

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/backup/objects"
)

// Claim is a PersistentVolumeClaim.
type Claim struct {
	Namespace, Name string
	UID             types.UID
	Volume          string // the name of its PersistentVolume, "" if it is pending
}

// sameData reports whether two claims stand for one volume. A claim that was restored has another UID.
func (c Claim) sameData(other Claim) bool {
	sameClaim := c.UID != "" && c.UID == other.UID
	sameVolume := c.Volume != "" && c.Volume == other.Volume
	return sameClaim || sameVolume
}

// Downgrade is a workload whose images would go back, while its data would not.
type Downgrade struct {
	// Workload is the topmost controller, which can be the custom resource of an operator, or a bare pod.
	Workload objects.Entry
	Claims   []string // names in the workload's namespace
	Old, New []string // the images that differ: those in the snapshot, and those that wrote last
}

// Compare returns the downgrades that a restore would cause, sorted by namespace and workload. Restored are the
// objects of the snapshot, including its claims and pods. Later are states of the cluster after the snapshot, newest
// first; each can be limited to some namespaces. StaysNewer reports whether a claim of the snapshot would have data
// from after the snapshot, and is called only for claims with a downgrade. Nil means that all claims would.
func Compare(restored []objects.Object, later [][]objects.Object, staysNewer func(Claim) bool) []Downgrade {
	history := map[string][]state{}
	for _, list := range later {
		for namespace, s := range statesOf(list) {
			history[namespace] = append(history[namespace], s)
		}
	}
	var all []Downgrade
	for namespace, saved := range statesOf(restored) {
		for _, claim := range saved.claims {
			found := downgradesOf(claim, saved, history[namespace])
			if len(found) == 0 {
				continue
			}
			if staysNewer == nil || staysNewer(claim) {
				all = append(all, found...)
			}
		}
	}
	return merge(all)
}

func downgradesOf(claim Claim, saved state, history []state) (found []Downgrade) {
	var later []map[writer][]string
	for _, s := range history {
		if i := slices.IndexFunc(s.claims, claim.sameData); i >= 0 {
			later = append(later, s.writers(s.claims[i].Name))
		}
	}
	before := saved.writers(claim.Name)
	for w, images := range before {
		if w.role == ended {
			continue
		}
		last := lastImages(w, before, later)
		d := Downgrade{Workload: w.workload, Claims: []string{claim.Name}, Old: without(images, last, fullName), New: without(last, images, fullName)}
		if len(d.Old) > 0 && len(d.New) > 0 { // otherwise a container was only added or removed
			found = append(found, d)
		}
	}
	return found
}

// lastImages returns the images of a writer, or of its successors, in the newest state that has any.
func lastImages(w writer, before map[writer][]string, later []map[writer][]string) []string {
	for _, writers := range later {
		if images, exists := writers[w]; exists {
			return images
		}
		if images := successors(w, before, writers); len(images) > 0 {
			return images
		}
	}
	return nil
}

// successors returns the images that have taken over a claim from a writer that is gone, as after a new name.
func successors(gone writer, before, now map[writer][]string) (images []string) {
	for w, its := range now {
		isOwn := w.workload == gone.workload
		_, isOld := before[w]
		unchanged := isOld && len(without(its, before[w], fullName)) == 0
		related := len(without(its, before[gone], repository)) < len(its)
		switch {
		case isOwn && w.role == declared: // its replicas are stopped
			return its
		case unchanged, w.role == replica:
		case related, !isOld && !w.isTask():
			images = append(images, its...)
		}
	}
	return images
}

// merge returns one downgrade for each workload.
func merge(all []Downgrade) (merged []Downgrade) {
	slices.SortFunc(all, func(a, b Downgrade) int {
		return cmp.Or(cmp.Compare(a.Workload.Namespace, b.Workload.Namespace), cmp.Compare(a.Workload.String(), b.Workload.String()))
	})
	union := func(a, b []string) []string { return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b)))) }
	for _, d := range all {
		if len(merged) == 0 || merged[len(merged)-1].Workload != d.Workload {
			merged = append(merged, Downgrade{Workload: d.Workload})
		}
		m := &merged[len(merged)-1]
		m.Claims, m.Old, m.New = union(m.Claims, d.Claims), union(m.Old, d.Old), union(m.New, d.New)
	}
	return merged
}
