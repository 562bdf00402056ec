package versions

import (
	"fmt"
	"strings"
)

// KeepFlag is the flag with which a person lets older images start on newer data.
const KeepFlag = "--keep-newer-data"

// String returns a line such as "shop/db (StatefulSet): db:1 on claim data-db-0, last written by db:2".
func (d Downgrade) String() string {
	noun := "claim"
	if len(d.Claims) > 1 {
		noun = "claims"
	}
	return fmt.Sprintf("%s/%s (%s): %s on %s %s, last written by %s", d.Workload.Namespace, d.Workload.Name, d.Workload.Kind,
		strings.Join(d.Old, ", "), noun, strings.Join(d.Claims, ", "), strings.Join(d.New, ", "))
}

// Error stops a restore until a person has chosen what happens to the data.
type Error struct {
	Downgrades []Downgrade
	// BackFlag is the flag that takes the data back too. It is "" if that is impossible, because a backup is missing.
	BackFlag string
}

// Error names the workloads.
func (e *Error) Error() string {
	var b strings.Builder
	b.WriteString("the restore would start older images on data that newer images have written:")
	for _, d := range e.Downgrades {
		fmt.Fprintf(&b, "\n  %s", d)
	}
	return b.String()
}

// Hint names the flag of each choice.
func (e *Error) Hint() string {
	if e.BackFlag == "" {
		return fmt.Sprintf("nothing was changed; not all of this data has a backup from the time of the snapshot, "+
			"so restore a later snapshot, or add %s to start the older images on the newer data", KeepFlag)
	}
	return fmt.Sprintf("nothing was changed; add %s to take the data back too, or %s to start the older images on the newer data", e.BackFlag, KeepFlag)
}
