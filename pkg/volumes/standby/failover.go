package standby

import (
	"errors"
	"fmt"

	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// ErrNotNow is wrapped by the errors of CheckFailover that may end within seconds.
var ErrNotNow = errors.New("kelp tries again")

// ErrNoLease is wrapped by the error of CheckFailover if the primary could arm the pair, but has not.
var ErrNoLease = errors.New("has no lease from its standby")

// CheckFailover returns nil if the claim would fail over now, and otherwise the reason. It is the only
// judge of that question. The promotion calls it, and all that kelp shows is its stored Verdict. The
// primary arms a pair only while the first half holds, because the second half follows from that arming.
func (v View) CheckFailover() error {
	r := v.Serving()
	switch {
	case r.ID == "":
		return errors.New("it has no standby copy")
	case r.State == Promoted:
		return v.checkWrites(r.Standby) // the failover has begun
	}
	if err := v.checkMayArm(r.Pair); err != nil {
		return err
	}
	if err := v.checkCopy(r); err != nil {
		return err
	}
	if v.awaitsReboot(r) {
		return fmt.Errorf("node %s %w", r.Primary, ErrRebooting)
	}
	return nil
}

// checkMayArm returns why not even a current copy could take over. A lease could then only stop the pods.
func (v View) checkMayArm(p Pair) error {
	if err := v.checkSetup(); err != nil {
		return err
	}
	if err := v.checkWrites(p.Standby); err != nil {
		return err
	}
	if err := v.checkQuorum(); err != nil {
		return err
	}
	return v.checkFit(p.Standby)
}

// checkSetup returns the reasons that only a person can end.
func (v View) checkSetup() error {
	if err := v.checkClaim(); err != nil {
		return err
	}
	switch {
	case v.Mode != Auto:
		return errors.New("the claim does not ask for it")
	case len(v.servers()) < 3:
		return hint.New("the cluster has fewer than three servers", "join more servers, or set "+Annotation+" to manual")
	case v.FailoverDisabled:
		return hint.New("failover.disable is set", "remove that setting, or set "+Annotation+" to manual")
	}
	return nil
}

func (v View) checkWrites(server string) error {
	if m := v.Machines[server]; !m.writes() {
		return hint.Wrap(fmt.Errorf("server %s %s; %w", server, m.fault(), ErrNotNow), "kelp doctor")
	}
	return nil
}

// checkCopy returns why the copy of a pair must not take over without a person.
func (v View) checkCopy(r Record) error {
	sent, knowsPair := v.sourceOf(r.Pair)
	received, _ := v.ReplicaOf(r.Pair)
	subvolume, present := v.Machines[r.Primary].Volumes[r.Directory]
	wasReplaced := v.Replaced.After(r.Created) && v.Replaced.After(received.Current)
	isArmed := r.State == Armed && !v.mustFree(r)
	// The standby has restarted since. Had the primary gone on without it, the record would be free.
	wasIdleToTheEnd := received.Idle && received.Heard.IsZero()
	lag := v.lastWrite(r.Pair).Sub(received.Current)
	switch {
	case v.Swapped:
		return fmt.Errorf("its data was just replaced or moved; %w", ErrNotNow)
	case wasReplaced, present && subvolume != r.Subvolume:
		return errors.New("the copy is older than the last restore of the volume")
	case !isArmed && sent.Problem != "":
		return hint.New(sent.Problem, "correct the cause; kelp tries again by itself")
	case received.Current.IsZero():
		return fmt.Errorf("server %s has no copy yet", r.Standby)
	case !isArmed && !knowsPair && !v.Machines[r.Primary].Responds():
		return errors.New("the node was shut down, or its pods would not stop by themselves")
	case lag > MaxLag && !wasIdleToTheEnd && !v.hasParkedCopy(r):
		return fmt.Errorf("the copy is more than %s behind", MaxLag)
	case !isArmed:
		return hint.Wrap(fmt.Errorf("node %s %w", r.Primary, ErrNoLease), "run kelp doctor on "+r.Primary)
	case !v.Unaccompanied.Fits():
		return fmt.Errorf("its pods need those of a claim that has no lease: %s", v.Unaccompanied.Cause)
	}
	return nil
}
