package copies

import "fmt"

// NotConsistentError reports that a rule could only take a backup whose freeze has failed, and that no person has
// named. It matches ErrNoCopy.
type NotConsistentError struct {
	Backup Copy
	// IsOnly is set if the rule has found no other copy. Otherwise, the rule is limited to one snapshot or time.
	IsOnly bool
}

// Error implements error.
func (e NotConsistentError) Error() string {
	text := fmt.Sprintf("%s, is not consistent, so a restore takes it only by name: %s", e.Backup, e.Backup.Command())
	if e.IsOnly {
		return "it has no consistent backup; " + text
	}
	return text
}

// Is matches ErrNoCopy.
func (NotConsistentError) Is(target error) bool { return target == ErrNoCopy }

// namesBackup reports whether a person has asked for the backup of this very volume in Snapshot.
func (r Rule) namesBackup() bool { return r.Snapshot != "" && !r.OrNewest && !r.RollsBack }

// takeNotConsistent returns a wanted backup whose freeze has failed, or the error that asks for its name.
func (r Rule) takeNotConsistent(backup Copy) (Copy, error) {
	if r.namesBackup() {
		return backup, nil
	}
	isLimited := r.Snapshot != "" || !r.Before.IsZero() || r.Among != nil
	return Copy{}, NotConsistentError{Backup: backup, IsOnly: !isLimited}
}
