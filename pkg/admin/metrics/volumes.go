package metrics

import "time"

// Volume is a local volume with its newest backup.
type Volume struct {
	Namespace, Claim string
	BackedUp         time.Time // zero without a backup
	NotConsistent    bool
	Omitted          bool // kelp does not back it up, and it is not excluded
	Overdue          bool
	Used, Requested  int64 // bytes; Used is negative if it is unknown
}

func (c collector) volumes(s sink) {
	if c.Volumes == nil {
		return
	}
	for _, v := range c.Volumes() {
		at := 0.0
		if !v.BackedUp.IsZero() {
			at = seconds(v.BackedUp)
		}
		s.put(volumeBackupTime, at, v.Namespace, v.Claim)
		s.put(volumeUnprotected, flag(v.Overdue), v.Namespace, v.Claim)
		s.put(volumeTorn, flag(v.NotConsistent), v.Namespace, v.Claim)
		s.put(volumeOmitted, flag(v.Omitted), v.Namespace, v.Claim)
		s.put(volumeRequested, float64(v.Requested), v.Namespace, v.Claim)
		if v.Used >= 0 {
			s.put(volumeUsed, float64(v.Used), v.Namespace, v.Claim)
		}
	}
}
