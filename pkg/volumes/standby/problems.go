package standby

import (
	"errors"
	"fmt"
	"time"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const (
	// lagLimit is the lag that is a problem.
	lagLimit = 2 * time.Minute
	// WarnAfter is how long a claim may be without the failover that it asks for, as during a reboot.
	WarnAfter = 2 * time.Minute
)

// Missing returns the problem of a claim for which Place has failed.
func (v View) Missing(reason error) error {
	return v.problem(health.StandbyMissing, "claim "+v.Claim+" has no standby copy", reason)
}

// Judge returns the problem of the claim, or nil. Since is that of its Verdict.
func (v View) Judge(since time.Time) error {
	r := v.Serving()
	isBecomingVolume := r.State == Promoted && v.Busy
	hasCopy := r.ID != "" && !isBecomingVolume
	if r.State.Live() && v.Machines[r.Primary].hasDeadDisk() {
		return v.judgeDeadDisk(r)
	}
	if r.IsParked() && errors.Is(v.CheckFailover(), ErrRebooting) {
		return nil
	}
	if hasCopy && !v.hasParkedCopy(r) && v.Now.Sub(later(v.current(r.Pair), r.Created)) > lagLimit {
		return v.problem(health.StandbyLagging, fmt.Sprintf("the standby copy of %s on %s is minutes behind", v.Claim, r.Standby), v.whyLagging(r))
	}
	var reason error
	switch {
	case !since.IsZero() && v.Now.Sub(since) >= WarnAfter:
		reason = v.CheckFailover()
	case hasCopy && v.Mode == Auto:
		reason = v.checkSetup()
	case hasCopy:
		reason = v.checkClaim()
	}
	if reason == nil {
		return nil
	}
	return v.problem(health.StandbyMissing, "claim "+v.Claim+" does not fail over by itself", reason)
}

// judgeDeadDisk returns the problem of a claim that stays on a dead disk, or nil. The node reports the disk.
func (v View) judgeDeadDisk(r Record) error {
	reason := v.CheckFailover()
	if reason == nil {
		return nil
	}
	remedy := "repair the disk; or, to recover all volumes of that machine elsewhere, switch it off and run: kelp node lost " + r.Primary
	return v.problem(health.StandbyMissing, "claim "+v.Claim+" does not fail over from the dead disk of "+r.Primary, hint.Wrap(reason, remedy))
}

func (v View) whyLagging(r Record) error {
	sent, assigned := v.sourceOf(r.Pair)
	_, present := v.Machines[r.Primary].Volumes[r.Directory]
	switch {
	case !v.Machines[r.Primary].Responds():
		return hint.New("its node "+r.Primary+" "+v.Machines[r.Primary].fault(), "if the machine is off and does not return soon: kelp node lost "+r.Primary)
	case !present:
		return hint.New("its volume is missing on node "+r.Primary, "mount its disk, or take the copy: kelp volume restore "+v.Claim+" --prefer newest")
	case !v.Machines[r.Standby].writes():
		return hint.New(r.Standby+" "+v.Machines[r.Standby].fault(), "start or repair it; after ten minutes, kelp takes another server that is suited")
	case !assigned:
		return hint.New("node "+r.Primary+" has not started to copy it", "run kelp doctor on "+r.Primary)
	case sent.Problem != "":
		return hint.New(sent.Problem, "correct the cause; kelp tries again by itself")
	}
	return hint.New("the current copy has not finished", "wait, or check the speed of the network and of both disks")
}

func (v View) problem(code health.Code, text string, reason error) error {
	return health.Problem{Code: code, Object: v.Claim, Cause: text + ": " + describe(reason), Remedy: hint.Of(reason)}
}

// describe returns a reason as one line. It can contain the words of a node.
func describe(reason error) string { return printable.Line(printable.Shorten(reason.Error(), 1000)) }
