package operation

import (
	"context"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
)

// cleanupsDir is the directory of the cleanups in the cluster state.
const cleanupsDir = "volumes/cleanups"

// Cleanup is what a transfer has left undone on a node that did not respond. The leader does it when the
// node is back, and before any other job for that directory.
type Cleanup struct {
	// Operation is the ID of the transfer. Kind, Epoch and Submitted are those of that operation.
	Operation string    `json:"operation"`
	Kind      Kind      `json:"kind"`
	Epoch     string    `json:"epoch,omitempty"`
	Submitted time.Time `json:"submitted"`
	Transfer  Transfer  `json:"transfer"`

	Node     string `json:"node"`
	NodePath string `json:"nodePath,omitempty"`
	// Jobs are those that are left, in their order.
	Jobs []job.Kind `json:"jobs,omitempty"`
	// Pods have no controller. They are created after the jobs, or by the next transfer of the claim.
	Pods []corev1.Pod `json:"pods,omitempty"`
}

// CleanupOn returns an empty cleanup of the operation's transfer on a site.
func (o Operation) CleanupOn(s Site) Cleanup {
	t := *o.Transfer
	t.Pods = nil
	t.Saved = nil
	return Cleanup{Operation: o.ID, Kind: o.Kind, Epoch: o.Epoch, Submitted: o.Submitted, Transfer: t, Node: s.Node, NodePath: s.NodePath}
}

// Site returns where the jobs run.
func (c Cleanup) Site() Site { return Site{c.Node, c.NodePath} }

// Add appends the jobs that the cleanup does not have yet.
func (c *Cleanup) Add(jobs ...job.Kind) {
	for _, kind := range jobs {
		if !slices.Contains(c.Jobs, kind) {
			c.Jobs = append(c.Jobs, kind)
		}
	}
}

// IsFor reports whether the cleanup has jobs for a directory on a node.
func (c Cleanup) IsFor(node, directory string) bool {
	return len(c.Jobs) > 0 && c.Node == node && c.Transfer.Directory == directory
}

func (c Cleanup) isDone() bool { return len(c.Jobs) == 0 && len(c.Pods) == 0 }

// Cleanups returns all cleanups, the oldest first.
func (s Store) Cleanups(ctx context.Context) ([]Cleanup, error) {
	all, err := state.List[Cleanup](ctx, s.Documents, cleanupsDir)
	return slices.SortedFunc(maps.Values(all), func(a, b Cleanup) int { return a.Submitted.Compare(b.Submitted) }), err
}

// AwaitsUndo reports whether a node may have swapped a directory for a transfer that was then undone.
func (s Store) AwaitsUndo(ctx context.Context, node, directory string) (bool, error) {
	all, err := s.Cleanups(ctx)
	return slices.ContainsFunc(all, func(c Cleanup) bool {
		mayHaveSwapped := slices.Index(Steps, c.Transfer.Failed) >= slices.Index(Steps, StepSwap)
		return c.IsFor(node, directory) && mayHaveSwapped && slices.Contains(c.Jobs, job.Undo)
	}), err
}

// AwaitsRelease reports whether a node has yet to release a directory that a transfer has put there.
func (s Store) AwaitsRelease(ctx context.Context, node, directory string) (bool, error) {
	all, err := s.Cleanups(ctx)
	return slices.ContainsFunc(all, func(c Cleanup) bool {
		return c.IsFor(node, directory) && c.Transfer.Failed == "" && slices.Contains(c.Jobs, job.Release)
	}), err
}

// ChangeCleanup changes the stored jobs or pods of a cleanup. One that is not stored has none, and one that
// has none afterwards is deleted.
func (s Store) ChangeCleanup(ctx context.Context, c Cleanup, change func(*Cleanup)) error {
	document := cleanupsDir + "/" + c.Operation + "." + c.Node
	if c.Site() != c.Transfer.To() && c.Node == c.Transfer.Target {
		document += ".source"
	}
	err := state.Update(ctx, s.Documents, document, func(now *Cleanup) error {
		c.Jobs = now.Jobs
		c.Pods = now.Pods
		*now = c
		change(now)
		return nil
	})
	if err != nil {
		return err
	}
	return state.DeleteIf(ctx, s.Documents, document, Cleanup.isDone)
}
