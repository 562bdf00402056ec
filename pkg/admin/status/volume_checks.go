package status

import (
	"time"

	human "k8s.io/apimachinery/pkg/util/duration"
)

// checksLine says since when the stored backups of all volumes were proved.
func (v Volumes) checksLine(now time.Time) string {
	ago := func(t time.Time) string {
		if t.IsZero() {
			return "not checked yet"
		}
		return "checked " + human.HumanDuration(now.Sub(t)) + " ago"
	}
	return "structure " + ago(v.Checked) + ", all data " + ago(v.DataChecked)
}
