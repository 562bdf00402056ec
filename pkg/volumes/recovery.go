package volumes

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
)

// RollBackPeriod is how long after the restore of a snapshot a volume may be rolled back. Pods keep
// writing to one that waits for its node or its backup, and the user no longer expects to lose that.
const RollBackPeriod = 12 * time.Hour

// Recovery is what to do with the volumes after the restore of a snapshot.
type Recovery struct {
	// Epoch is the ID of the epoch that the restore starts. Under another one, the restore has failed.
	Epoch string `json:"epoch"`
	// Snapshot is the name of its set, or "", and Saved is when it was saved.
	Snapshot string    `json:"snapshot,omitempty"`
	Saved    time.Time `json:"saved,omitzero"`
	// Listed has the IDs of the backups that a snapshot without a set knows, for a rollback. Format 5 leaves it nil.
	Listed []string `json:"listed,omitzero"`
	// From is where the snapshot file was. Repositories that are there are used from there.
	From Location `json:"from"`
	// Lost are the machines that the restore removes. Their volumes come to this node.
	Lost []string `json:"lost,omitempty"`
	// RollBack takes the backups of the snapshot instead of the newest, also for volumes that still exist.
	RollBack bool `json:"rollBack,omitempty"`
	// Prefer is PreferBackup if a missing volume gets its newest backup, instead of its newest copy.
	Prefer copies.Preference `json:"prefer,omitempty"`
	// Expires is when RollBack ends. Recover derives it from the time of the restore.
	Expires time.Time `json:"-"`
	// Submitted are the claims that need nothing more. One claim can hold up the recovery for longer than
	// the results of the others are kept, and these must not be rolled back again.
	Submitted map[string]bool `json:"submitted,omitempty"`
}

// RequestRecovery stores a Recovery for the next start of this server.
func RequestRecovery(paths config.Paths, r Recovery) error {
	return atomicfile.WriteJSON(paths.VolumeRecovery, r)
}

// InheritAfter is how long after a restore the repositories of earlier epochs are left alone. If the
// original cluster still runs, it adds a backup in that time, which shows that it uses them.
const InheritAfter = 7 * 24 * time.Hour

// OwnVolumeName returns the name of the PersistentVolume that the provisioner creates for a claim.
func OwnVolumeName(claim types.UID) string { return "pvc-" + string(claim) }

// AwaitsOwnVolume reports whether a claim is pending, and names no volume but the one that the
// provisioner would create for it.
func AwaitsOwnVolume(claim *corev1.PersistentVolumeClaim) bool {
	own := claim.Spec.VolumeName == "" || claim.Spec.VolumeName == OwnVolumeName(claim.UID)
	return own && claim.Status.Phase == corev1.ClaimPending
}
