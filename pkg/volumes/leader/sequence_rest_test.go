package leader

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// The cluster is stuck after stuckRounds rounds in which no job ran, and no operation took a step. The
// pauses between them grow by roundPause, so that they outlast the renewal of a lease.
const (
	stuckRounds = 12
	roundPause  = 120 * time.Millisecond
)

// finish lets a step come to its end. If an operation waits for a node that has died in it, the user first
// cancels that, and then repairs the node. Ended reports whether the command of the step has returned.
func (s *site) finish(next step, ended func() bool) violation {
	for !ended() && (next.fault == "" || len(s.currentDeaths()) == 0) {
		poll.Pause(s.t.Context(), roundPause/2)
	}
	if next.action.onlyData {
		return violation{}
	}
	stuck := s.repeat(func() error {
		left := s.work(ended())
		if left == nil && s.checkAuto(nil).rule != "" {
			return errors.New("no failover begins")
		}
		return left
	})
	if found := s.checkAuto(stuck); found.rule != "" {
		return found
	}
	if deaths := s.currentDeaths(); next.fault == sourceIsLost && len(deaths) > 0 && !s.isUp(deaths[0].node) {
		if found := s.rescue(deaths[0].node); found.rule != "" {
			return found
		}
		stuck = s.awaitRest(ended)
	}
	if len(s.activeOperations()) > 0 {
		s.cancelTransfers()
		stuck = s.awaitRest(ended)
		if found := s.checkCanceled(); found.rule != "" {
			return found
		}
	}
	if len(s.activeOperations()) > 0 {
		bringBack.run(s.t.Context(), s, next)
		stuck = s.awaitRest(ended)
	}
	if stuck != nil {
		return violation{"the cluster does not come to rest", stuck.Error()}
	}
	if next.action.protects && s.layout == threeServers {
		return s.awaitAuto()
	}
	return violation{}
}

// rescue runs kelp node lost for a node that has died in an operation.
func (s *site) rescue(name string) violation {
	s.markAsLost(name)
	var ended atomic.Bool
	var results []planning.Result
	stop := background(s.t, func(ctx context.Context) error {
		defer ended.Store(true)
		plans, err := s.PlanRescue(ctx, planning.RescueRequest{Lost: name})
		s.say(err)
		results = s.Rescue(ctx, plans, s.show)
		return nil
	})
	stuck := s.awaitRest(ended.Load)
	hangs := !ended.Load()
	stop()
	s.report(results...)
	if hangs || slices.ContainsFunc(results, func(r planning.Result) bool { return errors.As(r.Err, new(operation.BusyError)) }) {
		return violation{"an operation blocks kelp node lost", fmt.Sprint(stuck)}
	}
	return violation{}
}

// activeOperations returns the operations that have not finished, sorted by name.
func (s *site) activeOperations() (active []operation.Operation) {
	all, err := s.Operations.List(context.WithoutCancel(s.t.Context()))
	must(s.t, err)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if all[name].Active() {
			active = append(active, all[name])
		}
	}
	return active
}

// awaitRest runs the controllers until nothing is left to do, or returns what is stuck.
func (s *site) awaitRest(ended func() bool) error {
	return s.repeat(func() error { return s.work(ended()) })
}

// repeat calls a function until it returns nil, or until its errors no longer change.
func (s *site) repeat(round func() error) (left error) {
	seen := sets.New[string]()
	for idle := 0; idle < stuckRounds; idle++ {
		poll.Pause(s.t.Context(), time.Duration(idle)*roundPause)
		left = round()
		if left == nil {
			return nil
		}
		isNew := !seen.Has(left.Error()) && len(seen) < 100 // the text of an error can change for ever
		if isNew || s.requests.Load() > 0 {
			idle = 0
		}
		seen.Insert(left.Error())
	}
	return left
}

// work runs each controller once, and returns what is left to do.
func (s *site) work(commandHasEnded bool) error {
	if s.layout == threeServers {
		s.runPods()
		s.promoteCopiesOfDead()
	}
	if commandHasEnded {
		_ = s.FollowRecoveries(s.t.Context(), s.epoch.ID, time.Now().Add(time.Minute)) // a move can lack room or its node
	}
	var left []error
	for _, op := range s.activeOperations() {
		left = append(left, fmt.Errorf("the %s %s is at %q: %s", op.Kind, op.Name, ptr.Deref(op.Transfer, operation.Transfer{}).Step, op.Progress))
	}
	if !commandHasEnded {
		left = append(left, errors.New("the command has not returned"))
	}
	if len(left) > 0 {
		return errors.Join(left...)
	}
	if err := s.review(); err != nil {
		return err
	}
	left = append(left, s.checkCleanedUp())
	left = append(left, s.readmit())
	if s.layout == threeServers {
		s.runPods()
		left = append(left, s.checkSources()) // first, so that the last pass sees their result
		left = append(left, s.maintain())
	}
	return errors.Join(append(left, s.checkReleased())...)
}

// checkReleased returns an error while a live node keeps pods from a volume.
func (s *site) checkReleased() error {
	all, err := s.Volumes(s.t.Context())
	must(s.t, err)
	for _, v := range all {
		found, err := s.inspect(v)
		must(s.t, err)
		if !s.isUp(v.Node()) {
			continue
		}
		if _, isForgotten := s.heldAtRestore.LoadAndDelete(v.Path()); isForgotten && found.Held {
			s.say(s.Cancel(s.t.Context(), v.Name(), s.show)) // as the event of the pod tells the user
		}
		if found.Held {
			return found.Err()
		}
	}
	return nil
}

// checkCleanedUp returns an error while a live node has postponed jobs. Only the removal of a source
// waits for another node.
func (s *site) checkCleanedUp() error {
	all, err := s.Operations.Cleanups(s.t.Context())
	must(s.t, err)
	for _, c := range all {
		awaitsTarget := slices.Contains(c.Jobs, job.Remove) && !s.isUp(c.Transfer.Target)
		if s.isUp(c.Node) && !awaitsTarget {
			return fmt.Errorf("node %s has the jobs %v left for %s", c.Node, c.Jobs, c.Transfer.Claim)
		}
	}
	return nil
}

// noteHolds records the holds that outlast a restore of the cluster. Only a recovery or the user ends them.
func (s *site) noteHolds() {
	for _, name := range s.nodes {
		found, err := volumedir.At(s.machines[name].Paths.LocalStorage).InventoryOfNode(s.t.Context())
		must(s.t, err)
		for _, v := range found.Volumes {
			if v.Held {
				s.heldAtRestore.Store(v.Path, true)
			}
		}
	}
}
