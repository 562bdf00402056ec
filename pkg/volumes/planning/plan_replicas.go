package planning

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/replicas"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// markReplicas sets Replicas in each plan that replaces the existing data of a replica.
func (c Planner) markReplicas(ctx context.Context, found volumes.Found, plans []Plan, q Questions) error {
	if q.ReplaceReplicas {
		return nil
	}
	byNamespace := map[string][]runtime.Object{}
	for i, p := range plans {
		if p.Err != nil || p.Replaces == "" || !mayHaveData(found, p.Claim) || isOnlyClaim(found, p.Claim) {
			continue
		}
		namespace, _, _ := strings.Cut(p.Claim, "/")
		if byNamespace[namespace] == nil {
			objects, err := replicas.Read(ctx, c.Kube, namespace)
			if err != nil {
				return fmt.Errorf("find replicas of claim %s: %w", p.Claim, err)
			}
			byNamespace[namespace] = objects
		}
		var conflict replicas.Error
		if errors.As(replicas.Check(byNamespace[namespace], []string{p.Claim}), &conflict) {
			plans[i].Replicas = conflict.Sets
		}
	}
	return nil
}

// mayHaveData reports whether a claim has a volume, unless its node says that the directory is missing, or is another one.
func mayHaveData(found volumes.Found, claim string) bool {
	v, exists := found.VolumeOf(claim)
	if !exists {
		return false
	}
	isMissing := func(dir volumedir.Volume) bool { return dir.Path == v.Path() && dir.State != volumedir.Present }
	return !slices.ContainsFunc(found.Facts.Nodes[v.Node()].Volumes, isMissing)
}

// isOnlyClaim reports whether no other claim in the namespace of a claim has a volume.
func isOnlyClaim(found volumes.Found, claim string) bool {
	namespace, _, _ := strings.Cut(claim, "/")
	return !slices.ContainsFunc(found.Bound, func(v volumes.Volume) bool { return v.Claim.Namespace == namespace && v.Name() != claim })
}

// ReplicasIn returns the replicas whose data some plans replace. It returns false if there are none.
func ReplicasIn(plans []Plan) (conflict replicas.Error, found bool) {
	for _, p := range plans {
		for _, s := range p.Replicas {
			if !slices.ContainsFunc(conflict.Sets, func(other replicas.Set) bool { return other.Owner == s.Owner }) {
				conflict.Sets = append(conflict.Sets, s)
			}
		}
	}
	return conflict, len(conflict.Sets) > 0
}

// confirmImport asks before an import replaces the existing data of a replica. The request confirms all else.
func (c Planner) confirmImport(ctx context.Context, r ImportRequest) error {
	if !r.Replace {
		return nil
	}
	found, err := c.FindCopies(ctx, volumes.Search{Claim: r.Claim, OnlyTrash: true})
	if err != nil {
		return err
	}
	v, exists := found.VolumeOf(r.Claim)
	if !exists {
		return nil
	}
	lost, err := c.GoneOrLost(ctx, v.Node())
	if err != nil || lost {
		return err
	}
	plans := []Plan{{Claim: r.Claim, Replaces: v.Node()}}
	if err := c.markReplicas(ctx, found, plans, r.Questions); err != nil {
		return err
	}
	return r.confirm([]Plan{{Claim: r.Claim, Replicas: plans[0].Replicas}})
}
