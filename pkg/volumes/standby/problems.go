package standby

import (
	"fmt"
	"time"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// lagLimit is the lag that is a problem.
const lagLimit = 2 * time.Minute

// Missing returns the problem of a claim for which Place has failed.
func (v View) Missing(reason error) error {
	return v.problem(health.StandbyMissing, "claim "+v.Claim+" has no standby copy", reason)
}

// Judge returns the problem of a live pair, or nil.
func (v View) Judge(r Record) error {
	if r.State == Promoted && v.Busy {
		return nil // the copy is becoming the volume
	}
	if !v.holds(r.Pair) {
		return nil // the volume has moved, and the pair is about to end
	}
	current := v.current(r.Pair)
	if v.Now.Sub(later(current, r.Created)) > lagLimit {
		return v.problem(health.StandbyLagging, fmt.Sprintf("the standby copy of %s on %s is minutes behind", v.Claim, r.Standby), v.whyLagging(r))
	}
	reason := v.checkClaim()
	if v.Mode == Auto && v.Machines[r.Standby].Responds() { // one that is down gets the time of a reboot
		reason = v.checkAuto(r.Pair)
	}
	if reason != nil && !v.Busy { // a transfer replaces the pods
		return v.problem(health.StandbyMissing, "claim "+v.Claim+" does not fail over by itself", reason)
	}
	return nil
}

func (v View) whyLagging(r Record) error {
	sent, assigned := v.sourceOf(r.Pair)
	_, present := v.Machines[r.Primary].Volumes[r.Directory]
	switch {
	case !v.Machines[r.Primary].Responds():
		return hint.New("its node "+r.Primary+" does not respond", "if the machine is off and does not return soon: kelp node lost "+r.Primary)
	case !present:
		return hint.New("its volume is missing on node "+r.Primary, "mount its disk, or take the copy: kelp volume restore "+v.Claim+" --prefer newest")
	case !v.Machines[r.Standby].Responds():
		return hint.New(r.Standby+" does not respond", "start it; after ten minutes, kelp takes another server that is suited")
	case !assigned:
		return hint.New("node "+r.Primary+" has not started to copy it", "run kelp doctor on "+r.Primary)
	case sent.Problem != "":
		return hint.New(sent.Problem, "correct the cause; kelp tries again by itself")
	}
	return hint.New("the current copy has not finished", "wait, or check the speed of the network and of both disks")
}

func (v View) problem(code health.Code, text string, reason error) error {
	cause := printable.Line(printable.Shorten(reason.Error(), 1000))
	return health.Problem{Code: code, Object: v.Claim, Cause: text + ": " + cause, Remedy: hint.Of(reason)}
}
