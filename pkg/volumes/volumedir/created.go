package volumedir

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// createdAnnotation of a PersistentVolume is when its origin was created, by the clock of the leader. Like the
// origin, it follows the data through moves, restores and undeletes.
const createdAnnotation = "backup.kelp.io/origin-created"

// filledAnnotation of a PersistentVolume is set when a restore, an undelete or an import has given it data.
const filledAnnotation = "backup.kelp.io/filled"

// shortLife is the lifetime below which a volume may have belonged to a trial.
const shortLife = 24 * time.Hour

// Created returns when the origin of the volume was created. It returns the zero time for data from before format
// 7 or from outside its claim, and false if the volume has no such record.
func (s Shape) Created() (time.Time, bool) {
	at, err := time.Parse(time.RFC3339Nano, s.OfVolume.Annotations[createdAnnotation])
	return at, err == nil
}

// SetCreated records the result of Created for a PersistentVolume.
func SetCreated(pv *corev1.PersistentVolume, at time.Time) {
	metav1.SetMetaDataAnnotation(&pv.ObjectMeta, createdAnnotation, at.UTC().Format(time.RFC3339Nano))
}

// SetFilled records that kelp has put data into a PersistentVolume.
func SetFilled(pv *corev1.PersistentVolume) {
	metav1.SetMetaDataAnnotation(&pv.ObjectMeta, filledAnnotation, "true")
}

// IsShortLived reports whether the volume is known to have started empty less than a day before a time.
func (s Shape) IsShortLived(end time.Time) bool {
	created, _ := s.Created() // the zero time gives a long life
	life := end.Sub(created)
	isFilled := s.OfVolume.Annotations[filledAnnotation] != ""
	return !isFilled && !created.IsZero() && life >= 0 && life < shortLife
}

// ReleasedAt returns when the claim of a PersistentVolume was deleted, or false until Kubernetes has noticed that.
// The API stores whole seconds, so the result is rounded up.
func ReleasedAt(pv *corev1.PersistentVolume) (time.Time, bool) {
	at := pv.Status.LastPhaseTransitionTime
	isReleased := pv.Status.Phase == corev1.VolumeReleased || pv.Status.Phase == corev1.VolumeFailed
	if at == nil || !isReleased {
		return time.Time{}, false
	}
	return at.Add(time.Second), true
}

// Brief returns the shape with only its node, and the annotations on which a fate depends. The rest can be large.
func (s Shape) Brief() Shape {
	brief := Shape{Node: s.Node}
	brief.OfVolume.Annotations = maps.Clone(s.OfVolume.Annotations)
	maps.DeleteFunc(brief.OfVolume.Annotations, func(key, _ string) bool {
		return !slices.Contains([]string{createdAnnotation, originAnnotation, filledAnnotation, OwnersAnnotation}, key)
	})
	return brief
}
