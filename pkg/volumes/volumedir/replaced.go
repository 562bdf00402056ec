package volumedir

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// replacedAnnotation of a PersistentVolume is when a person has last replaced its data. A standby copy keeps
// the value from the start of its pair, so the two can be compared without the clock of any node.
const replacedAnnotation = "backup.kelp.io/replaced"

// Replaced returns when a person had last replaced the data of the volume, or zero.
func (s Shape) Replaced() time.Time {
	at, _ := time.Parse(time.RFC3339Nano, s.OfVolume.Annotations[replacedAnnotation]) // most volumes have none
	return at
}

// SetReplaced records the result of Replaced for a PersistentVolume.
func SetReplaced(pv *corev1.PersistentVolume, at time.Time) {
	metav1.SetMetaDataAnnotation(&pv.ObjectMeta, replacedAnnotation, at.UTC().Format(time.RFC3339Nano))
}
