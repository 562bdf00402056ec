package volumedir

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// replacedAnnotation of a PersistentVolume is when a person has last replaced its data. A standby copy keeps
// the value from the start of its pair, so the two can be compared without the clock of any node.
const replacedAnnotation = "backup.kelp.io/replaced"

// undeletedAnnotation is the UUID of the subvolume that this replacement has taken out of the trash, if any.
const undeletedAnnotation = "backup.kelp.io/undeleted"

// Replaced returns when a person had last replaced the data of the volume, or zero.
func (s Shape) Replaced() time.Time {
	at, _ := time.Parse(time.RFC3339Nano, s.OfVolume.Annotations[replacedAnnotation]) // most volumes have none
	return at
}

// Undeleted returns the UUID of the subvolume that the last replacement has brought back, or "".
func (s Shape) Undeleted() string { return s.OfVolume.Annotations[undeletedAnnotation] }

// SetReplaced records the results of Replaced and Undeleted for a PersistentVolume.
func SetReplaced(pv *corev1.PersistentVolume, at time.Time, undeleted string) {
	metav1.SetMetaDataAnnotation(&pv.ObjectMeta, replacedAnnotation, at.UTC().Format(time.RFC3339Nano))
	if undeleted == "" {
		delete(pv.Annotations, undeletedAnnotation)
		return
	}
	pv.Annotations[undeletedAnnotation] = undeleted
}
