package standby

import (
	"errors"
	"time"
)

// RebootPatience is how long the copy of a parked pair waits for its primary.
const RebootPatience = 10 * time.Minute

// ErrRebooting is wrapped by the error of CheckFailover if only that wait is in the way.
var ErrRebooting = errors.New("reboots; the copy takes over if it is not back in ten minutes")

// ErrNotArmed reports a pair that cannot be parked.
var ErrNotArmed = errors.New("its standby copy is not armed")

// IsParked reports whether the primary has ended its pods for a reboot.
func (s Stamp) IsParked() bool { return s.State == Armed && !s.Parked.IsZero() }

// awaitsReboot reports whether the primary still has time to return. A clock that was set back ends the
// wait, which loses no write.
func (v View) awaitsReboot(r Record) bool {
	return r.IsParked() && v.Now.Sub(r.Parked).Abs() < RebootPatience
}

func (v View) showsVolume(p Pair) bool {
	_, present := v.Machines[p.Primary].Volumes[p.Directory]
	return present
}

// staysAway reports whether the time of a parked primary is over. It need not be dead: a new kernel can
// answer pings, and lack what kelp or the volume's disk needs.
func (v View) staysAway(r Record) bool {
	return r.IsParked() && !v.awaitsReboot(r) && !v.showsVolume(r.Pair)
}

// hasForgottenParking reports whether a primary that is back will not change its record, as with an older disk.
func (v View) hasForgottenParking(r Record) bool {
	_, knowsPair := v.sourceOf(r.Pair)
	return !knowsPair || !v.awaitsReboot(r)
}

// hasParkedCopy reports whether the standby still has the copy with which the pair was parked. That one
// does not age.
func (v View) hasParkedCopy(r Record) bool {
	received, _ := v.ReplicaOf(r.Pair)
	return r.IsParked() && r.Parked.Sub(received.Current) <= MaxLag
}
