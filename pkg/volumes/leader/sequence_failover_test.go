package leader

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/cluster/failover"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

func (s *site) failoverSettings() Failover {
	return Failover{Enabled: func() bool { return true }, Reached: s.isUp}
}

// maintain makes one pass over the pairs, and returns an error if it has more to do.
func (s *site) maintain() error {
	if s.pairs == nil || s.pairs.epoch.ID != s.epoch.ID {
		s.pairs = newPairs(newController(s.Cluster, s.dir, s.epoch), s.failoverSettings())
	}
	claims, err := s.api.CoreV1().PersistentVolumeClaims("").List(s.t.Context(), metav1.ListOptions{})
	must(s.t, err)
	var annotated []string
	for _, claim := range claims.Items {
		if isAnnotated(&claim) {
			annotated = append(annotated, claim.Namespace+"/"+claim.Name)
		}
	}
	pause, err := s.pairs.pass(s.t.Context(), annotated)
	if err == nil && pause == actedPause {
		return errors.New("the leader keeps changing pairs")
	}
	return err
}

// promoteCopiesOfDead does what the failover of pods does again and again for each dead node.
func (s *site) promoteCopiesOfDead() {
	for _, name := range s.nodes {
		if s.isUp(name) || s.evicted[name] {
			continue
		}
		records, err := s.Standbys.List(s.t.Context())
		must(s.t, err)
		records = slices.DeleteFunc(records, func(r standby.Record) bool { return r.Primary != name })
		s.state.Lock()
		dead := failover.DeadNode{Name: name, Heartbeat: s.hardware[name].switchedOff, Confirm: func(context.Context) error { return nil }}
		s.state.Unlock()
		p := newPairs(&controller{Cluster: s.Cluster, epoch: s.epoch}, s.failoverSettings())
		_, _ = p.promoteAll(s.t.Context(), dead, records) // checkAuto judges the result
	}
}

// checkSources returns an error until each primary has tried a copy, and its lease follows the result.
func (s *site) checkSources() error {
	records, err := s.Standbys.List(s.t.Context())
	must(s.t, err)
	for _, r := range records {
		if !r.State.Live() || !s.isUp(r.Primary) || !s.isUp(r.Standby) {
			continue
		}
		sent, assigned := s.workerOf(r.Primary).Sources.Survey()[r.ID]
		if assigned && sent.Problem == "" && (sent.Current.IsZero() || sent.Armed != sent.Auto) {
			return fmt.Errorf("pair %s of %s is %s; auto: %t, armed: %t, copied: %t", r.ID, r.Claim, r.State, sent.Auto, sent.Armed, !sent.Current.IsZero())
		}
	}
	return nil
}

// checkAuto requires that the pods run again if the list said auto when their node died. Only the death
// of the standby in the same step is an excuse.
func (s *site) checkAuto(stuck error) violation {
	deaths := s.currentDeaths()
	for i, d := range deaths {
		for claim, server := range d.auto {
			details := fmt.Sprintf("%s was on %s, with its standby on %s; stuck: %v", claim, d.node, server, stuck)
			_, exists := s.volumeOf(claim)
			switch {
			case d.endsQuorum:
				return violation{"the list said auto, but the quorum needs the node", details}
			case !exists && stuck == nil: // the step has deleted it
			case slices.ContainsFunc(deaths[i+1:], func(later nodeDeath) bool { return later.node == server && !later.endsQuorum }):
			case !s.podRuns(claim):
				return violation{"the list said auto when the node died, but the pods do not run", fmt.Sprintf("%s; now %+v", details, s.listedStandbys()[claim])}
			}
		}
	}
	return violation{}
}

// checkCanceled requires that only a transfer past its swap outlasts a cancel.
func (s *site) checkCanceled() violation {
	for _, op := range s.activeOperations() {
		if t := op.Transfer; t == nil || t.Reversible() || t.Step == operation.StepUndo {
			return violation{"a cancel or an undo waits for a dead node", op.Name + ": " + op.Progress}
		}
	}
	return violation{}
}

// failoverOf returns the last transfer of a claim if that was a failover, or nil.
func (s *site) failoverOf(claim string) *operation.Transfer {
	op, err := s.Operations.Get(s.t.Context(), operation.TransferName(claim))
	must(s.t, err)
	if op.Transfer == nil || !op.Transfer.Failover || op.Error != "" {
		return nil
	}
	return op.Transfer
}

// checkPromoted compares the data after a failover with the standby copies before it.
func (s *site) checkPromoted(before []foundCopy, taken foundCopy, t operation.Transfer) violation {
	wasSwapped := slices.ContainsFunc(s.currentDeaths(), func(d nodeDeath) bool { return slices.Contains(d.swapped, t.Claim) })
	for _, c := range before {
		switch {
		case c.name != t.Entry:
		case wasSwapped:
			return violation{"a copy from before a swap was promoted", c.String()}
		case !taken.files.IsSuperset(c.files):
			return violation{"a failover has lost records of the standby copy", fmt.Sprintf("%s, instead of %s", taken, c)}
		}
	}
	return violation{}
}

// awaitAuto requires that the list says auto in a cluster in which all works. Without this rule, a list
// that never says it would pass.
func (s *site) awaitAuto() violation {
	if s.firstCopiesBreak.Load() || slices.ContainsFunc(s.nodes, func(name string) bool { return !s.takesPods(name) }) {
		return violation{}
	}
	err := s.repeat(func() error {
		for claim, listed := range s.listedStandbys() {
			awaitsOwner := strings.Contains(listed.Problem, "its conversion to a subvolume has failed")
			if listed.Armed || awaitsOwner || s.mounted()[claim] == "" {
				continue
			}
			sendCopies.run(s.t.Context(), s, step{}) // after failures, a sender pauses for up to a minute
			return errors.Join(fmt.Errorf("%s: %s; %s", claim, listed.Reason, listed.Problem), s.awaitRest(func() bool { return true }))
		}
		return nil
	})
	if err != nil {
		return violation{"all works, but the list does not say auto", err.Error()}
	}
	return violation{}
}
