package copies

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	storagehelpers "k8s.io/component-helpers/storage/volume"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// StartEmptyAnnotation lets a claim start without its former data. The value true lets all of that data go. The UID
// of the claim, which kelp volume accept sets, only ends the wait, and means nothing in a copy of the manifest.
const StartEmptyAnnotation = "kelp.io/start-empty"

// AwaitsAnnotation lists the nodes with the data for which a claim waits. So the claim still waits after a restart
// of the leader, while these nodes have not connected yet.
const AwaitsAnnotation = "backup.kelp.io/awaits-data-on"

// Start is the decision about a claim that has no volume yet.
type Start struct {
	// Awaited has the former volumes for which the claim waits, the newest first.
	Awaited []Former
	// AwaitedNode has had such a volume, and does not list its trash now.
	AwaitedNode string
	// LetGo has the former volumes that expire as usual once the claim has that volume.
	LetGo []Former
}

// StartOf decides whether a claim may get an empty volume. All is the result of List.
func StartOf(f Facts, all map[string][]Copy, name string) Start {
	deleted := f.deletedVolumes(map[string][]Copy{name: all[name]})[name]
	claim := f.ClaimsByName[name]
	undecided, letGo := f.sortOut(claim, deleted)
	if len(undecided) > 0 && undecided[0].Awaited {
		return Start{Awaited: undecided}
	}
	if awaitsProvisioner(claim) && !isMeantToBeEmpty(claim, nil) && !StartsEmpty(claim) {
		for _, name := range strings.Fields(claim.Annotations[AwaitsAnnotation]) {
			if node := f.Nodes[name]; (node.Err != nil || node.DiskAway) && !f.Lost[name] {
				return Start{AwaitedNode: name}
			}
		}
	}
	return Start{LetGo: letGo}
}

// Waits reports whether the claim must not get an empty volume.
func (s Start) Waits() bool { return len(s.Awaited) > 0 || s.AwaitedNode != "" }

// StartsEmpty reports whether StartEmptyAnnotation of a claim is true. An invalid value lets nothing go.
func StartsEmpty(claim *corev1.PersistentVolumeClaim) bool {
	isTrue, _ := strconv.ParseBool(claim.Annotations[StartEmptyAnnotation])
	return isTrue
}

// awaitsProvisioner reports whether a claim exists, and may get its first volume from kelp. Kubernetes names the
// provisioner only when a pod needs the claim.
func awaitsProvisioner(claim *corev1.PersistentVolumeClaim) bool {
	if claim == nil || claim.Spec.VolumeName != "" {
		return false
	}
	return cmp.Or(claim.Annotations[storagehelpers.AnnStorageProvisioner], volumedir.Provisioner) == volumedir.Provisioner
}

// isMeantToBeEmpty reports whether a person has accepted this very claim, or whether its owner has replaced the
// last volume on purpose. Earlier volumes then keep their warning. Deleted starts with the newest volume.
func isMeantToBeEmpty(claim *corev1.PersistentVolumeClaim, deleted []Former) bool {
	if uid, isSet := claim.Annotations[StartEmptyAnnotation]; isSet && uid == string(claim.UID) {
		return true
	}
	return len(deleted) > 0 && (deleted[0].shape.EndedWithPod() || deleted[0].shape.HadOwnersOf(claim))
}

// letsGo reports whether a claim, which can be nil, needs no decision about a former volume.
func (f Facts) letsGo(claim *corev1.PersistentVolumeClaim, former Former, deleted []Former) bool {
	if former.shape.EndedWithPod() {
		return true
	}
	if claim == nil {
		return false
	}
	if StartsEmpty(claim) || former.shape.HadOwnersOf(claim) {
		return true
	}
	// Data that an earlier claim has lacked, or that this claim lacks already, has a warning. Time does not end that.
	hasWarning := claim.Spec.VolumeName != "" || slices.ContainsFunc(deleted, former.isFollowedBy)
	return !hasWarning && f.hadExpired(former, claim)
}

// hadExpired reports whether a volume had been deleted for KeepDeleted when a claim was created. So no wait ends
// because it has lasted long.
func (f Facts) hadExpired(former Former, claim *corev1.PersistentVolumeClaim) bool {
	if f.KeepDeleted == 0 {
		return true
	}
	created := claim.CreationTimestamp.Time
	if created.Sub(former.end()) < f.KeepDeleted {
		return false
	}
	switch former.Kind {
	case Trash: // its age depends on no clock; any other entry has become the last copy at an unknown time
		ageThen := former.Entry.Age() - f.Now.Sub(created)
		return former.Entry.Reason == volumedir.ClaimDeleted && ageThen >= f.KeepDeleted
	case Backup: // it can be much older than the deletion, unless the entry has come and gone
		home, isMember := f.Nodes[former.home()]
		return isMember && home.Err == nil
	}
	return !former.isStray()
}
