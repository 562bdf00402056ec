package versions

import (
	"fmt"
	"strings"
)

// KeepFlag is the flag with which a person lets older images start on newer data.
const KeepFlag = "--keep-newer-data"

// String returns a line such as "shop/db (StatefulSet): db:1 on claim data-db-0, later used by db:2".
func (d Downgrade) String() string {
	noun := "claim"
	if len(d.Claims) > 1 {
		noun = "claims"
	}
	return fmt.Sprintf("%s/%s (%s): %s on %s %s, later used by %s", d.Workload.Namespace, d.Workload.Name, d.Workload.Kind,
		strings.Join(d.Old, ", "), noun, strings.Join(d.Claims, ", "), strings.Join(d.New, ", "))
}

// Error stops a restore until a person has chosen what happens to the data.
type Error struct {
	Downgrades []Downgrade
	// BackFlag is the flag that takes the data back too. It is "" if that is impossible, because a backup is missing.
	BackFlag string
	// WithoutBackup are the claims, as namespace/name, whose data BackFlag would not take back.
	WithoutBackup []string
	// Command takes the flags, if the program that has failed does not.
	Command string
}

// CanGoBack reports whether BackFlag ends all downgrades.
func (e *Error) CanGoBack() bool { return e.BackFlag != "" && len(e.WithoutBackup) == 0 }

// Error names the workloads.
func (e *Error) Error() string {
	var b strings.Builder
	b.WriteString("the restore would start older images on data that newer images may have written:")
	for _, d := range e.Downgrades {
		fmt.Fprintf(&b, "\n  %s", d)
	}
	return b.String()
}

// Hint names the flag of each choice.
func (e *Error) Hint() string {
	how := "add"
	if e.Command != "" {
		how = fmt.Sprintf("stop kelp, and run %s with", e.Command)
	}
	keep := KeepFlag + " to start the older images on the newer data"
	if e.CanGoBack() {
		return fmt.Sprintf("nothing was changed; %s %s to take the data back too, or %s", how, e.BackFlag, keep)
	}
	obstacle := "not all of this data has a backup from the time of the snapshot"
	if e.BackFlag != "" {
		obstacle = fmt.Sprintf("%s has no backup with which it can replace %s", e.BackFlag, strings.Join(e.WithoutBackup, ", "))
	}
	return fmt.Sprintf("nothing was changed; %s, so restore a later snapshot, or %s %s", obstacle, how, keep)
}
