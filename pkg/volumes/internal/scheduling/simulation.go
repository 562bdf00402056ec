package scheduling

import (
	"context"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

// Move takes the volume of the claim namespace/name to a node.
type Move struct{ Claim, To string }

// Simulation is the cluster after the loss of a node, and after some moves of its volumes.
type Simulation struct {
	cluster *Cluster
	lost    string
	nodes   []*corev1.Node
	pods    []*corev1.Pod // those that have stayed on their nodes
	moved   []*corev1.Pod
	results map[Move]standby.Misfit
}

// Simulate makes the moves after the loss of a node. If their pods compete, the earlier move wins.
func (c *Cluster) Simulate(ctx context.Context, lost string, moves []Move) *Simulation {
	s := &Simulation{cluster: c, lost: lost, results: map[Move]standby.Misfit{}}
	nodes := maps.Clone(c.Nodes)
	if n := nodes[lost].DeepCopy(); n != nil { // a dead node still counts for the spread of pods
		n.Spec.Taints = append(n.Spec.Taints, corev1.Taint{Key: corev1.TaintNodeUnreachable, Effect: corev1.TaintEffectNoSchedule})
		nodes[lost] = n
	}
	s.nodes = slices.Collect(maps.Values(nodes))
	s.pods = without(c.pods, func(pod *corev1.Pod) bool {
		isOld := slices.ContainsFunc(moves, func(m Move) bool { return Mounts(pod, m.Claim) })
		return isOld || nodes[pod.Spec.NodeName] == nil
	})
	inRounds(moves, func(m Move) bool {
		s.results[m] = s.move(ctx, m)
		return s.results[m].Fits()
	})
	made := without(moves, func(m Move) bool { return !s.results[m].Fits() })
	if len(made) == len(moves) {
		return s
	}
	// The old pods of the other moves stay, and can hold these back.
	rest := c.Simulate(ctx, lost, made)
	maps.Copy(s.results, rest.results)
	rest.results = s.results
	return rest
}

// Check returns the result of one of the moves, or that of one more move, which it does not keep.
func (s *Simulation) Check(ctx context.Context, m Move) standby.Misfit {
	if result, found := s.results[m]; found {
		return result
	}
	trial := *s
	trial.pods = without(s.pods, func(pod *corev1.Pod) bool { return Mounts(pod, m.Claim) })
	return trial.move(ctx, m)
}

// move places all pods of a claim, or none.
func (s *Simulation) move(ctx context.Context, m Move) standby.Misfit {
	if s.cluster.Nodes[m.To] == nil {
		return standby.Misfit{Cause: "it has no Node", Forbidden: true}
	}
	trial := *s
	var misfit standby.Misfit
	placedAll := inRounds(needed(s.cluster.UsersOf(m.Claim)), func(u User) bool {
		pod := withoutMovedVolumes(u.Pod, m.Claim)
		found := trial.fit(ctx, pod, m.To)
		if found.Fits() {
			found = trial.checkOrder(u)
		}
		if !found.Fits() {
			misfit = found
			misfit.Cause = u.Name + ": " + found.Cause
			return false
		}
		if !u.spare && !u.occasional {
			pod.Spec.NodeName = m.To
			trial.moved = append(slices.Clip(trial.moved), pod)
		}
		return true
	})
	if !placedAll {
		return misfit
	}
	s.moved = trial.moved
	return standby.Misfit{}
}

// withoutMovedVolumes returns a pod without the volumes that it would find on its new node: that of the
// claim, and ephemeral ones, which are created anew.
func withoutMovedVolumes(pod *corev1.Pod, claim string) *corev1.Pod {
	changed := *pod
	changed.Spec.Volumes = without(pod.Spec.Volumes, func(v corev1.Volume) bool {
		isMoved := v.PersistentVolumeClaim != nil && pod.Namespace+"/"+v.PersistentVolumeClaim.ClaimName == claim
		return isMoved || v.Ephemeral != nil
	})
	return &changed
}

// inRounds tries each item, and repeats the failed ones while any succeeds, because a pod can have an
// affinity to a later one. It reports whether all have succeeded.
func inRounds[T any](items []T, try func(T) bool) bool {
	for {
		left := without(items, try)
		if len(left) == len(items) {
			return len(left) == 0
		}
		items = left
	}
}

// without calls drop once for each item, in their order, and returns a new list of the others.
func without[T any](items []T, drop func(T) bool) (left []T) {
	for _, item := range items {
		if !drop(item) {
			left = append(left, item)
		}
	}
	return left
}
