package repository

import "strings"

// Consistency is whether the files of a backup are from one moment.
type Consistency struct {
	// Checked is set if the node has looked for changes. Those of format 3 do not.
	Checked bool `json:"checked,omitempty"`
	// NotConsistent says what changed while it was read, and what helps. It is "" if nothing did.
	NotConsistent string `json:"notConsistent,omitempty"`
	// OptedOut is set if a pod forbids the freeze that the backup needed.
	OptedOut bool `json:"optedOut,omitempty"`
}

// FreezeFailed reports whether the backup is not consistent although no pod has chosen that.
func (c Consistency) FreezeFailed() bool { return c.NotConsistent != "" && !c.OptedOut }

// FoundNoPod reports whether the backup is not consistent because no pod was running when it began.
func (b Backup) FoundNoPod() bool { return b.FreezeFailed() && b.Method == "idle" }

// HasFrozen reports whether pods may have been frozen for the backup.
func (b Backup) HasFrozen() bool { return b.FreezeFailed() || strings.HasSuffix(b.Method, "freeze") }

// Caveat returns why the files of the backup may not fit together, or "".
func (b Backup) Caveat() string {
	switch {
	case b.NotConsistent != "":
		return "not consistent: " + b.NotConsistent
	case !b.Checked && b.Method == "live":
		return "possibly not consistent: an earlier version of kelp read it while its pods ran"
	}
	return ""
}

// Bases returns the restic snapshot without which the next backup reads all files, if there is one.
func (r Record) Bases() []string {
	if len(r.Backups) == 0 || r.Backups[len(r.Backups)-1].Base == "" {
		return nil
	}
	return []string{r.Backups[len(r.Backups)-1].Base}
}
