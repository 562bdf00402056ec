package copies

import (
	"fmt"
	"time"
)

// Meant returns the volume whose backups a person means who names only a claim, and perhaps a time. Several volumes
// can have had that name. It is the current volume if that has a backup, or else the volume of the last backup before
// the time. It is zero if neither decides. Current is zero for a claim without a volume.
func Meant(all []Copy, current Identity, before time.Time) (Identity, error) {
	backups := filter(all, func(c Copy) bool { return c.Kind == Backup })
	inTime := filter(backups, Rule{Before: before}.isInTime)
	_, hasOwn := first(inTime, func(c Copy) bool { return c.State != Gone && c.IsOf(current) })
	switch {
	case hasOwn && current.Origin != "":
		return current, nil
	case before.IsZero() || len(backups) == 0:
		return Identity{}, nil
	case len(inTime) == 0:
		oldest := backups[len(backups)-1].Time
		return Identity{}, fmt.Errorf("it has no backup from before %s: its oldest is from %s", before.UTC().Format(time.RFC3339), oldest.UTC().Format(time.RFC3339))
	}
	return inTime[0].Identity, nil
}
