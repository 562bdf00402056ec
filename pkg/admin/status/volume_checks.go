package status

import (
	"time"
)

// checksLine says when the stored backups of all volumes were last checked.
func (v Volumes) checksLine(now time.Time) string {
	checked := func(fault string, t time.Time) string {
		if t.IsZero() {
			return "not yet checked for " + fault
		}
		return "checked for " + fault + " " + since(t, now) + " ago"
	}
	return checked("missing files", v.Checked) + ", " + checked("damage", v.DataChecked)
}
