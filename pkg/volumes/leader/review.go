package leader

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
	"github.com/kelp-project/kelp/pkg/internal/nodecache"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
)

// reviewPause is the time between passes just after a restore, or after the return of a node.
const reviewPause = 5 * time.Second

// beginReview stores the review of this epoch, unless it exists.
func (r recovery) beginReview(ctx context.Context) error {
	return state.Update(ctx, r.Documents, volumes.ReviewDocument, func(now *volumes.Review) error {
		if now.Epoch != r.Epoch {
			gap := copies.Gap{From: r.Saved, To: r.began}
			*now = volumes.Review{Epoch: r.Epoch, Gap: gap, WantsBackups: r.RollBack || r.takesOnlyBackups()}
		}
		return nil
	})
}

// runReview continues the review until ctx is done. It asks the nodes only while a ready one is left, or if
// a server has scanned a further location for backups.
func (c *controller) runReview(ctx context.Context, cache *nodecache.Cache) error {
	nodes, err := cache.Open(ctx)
	if err != nil {
		return err
	}
	defer nodes.Close()
	kubewatch.OnChange(nil, nodes.Informer(), func(before, after *corev1.Node) {
		wasReady := before != nil && nodefacts.Ready(before)
		if !wasReady && after != nil && nodefacts.Ready(after) {
			c.reviewChanged.Send()
		}
	})
	var seen volumes.Scans
	loop := poll.Loop{Every: upkeepEvery, Changed: c.reviewChanged, Settle: time.Second, Warning: "failed to compare volumes with their other copies, retrying"}
	return loop.RunTimed(ctx, func(ctx context.Context) (time.Duration, error) {
		list, unlisted := nodes.Lister().List(labels.Everything())
		scanned, unread := state.Get[volumes.Scans](ctx, c.Documents, volumes.ScannedDocument)
		r, err := state.Get[volumes.Review](ctx, c.Documents, volumes.ReviewDocument)
		if err := errors.Join(unlisted, unread, err); err != nil || r.Epoch != c.epoch.ID {
			return pauseAfter(c.epoch.At), err
		}
		list = slices.DeleteFunc(list, func(n *corev1.Node) bool { return !nodefacts.Ready(n) || r.Nodes[n.Name].Done })
		if len(list) == 0 && maps.Equal(seen.Epochs, scanned.Epochs) {
			return 0, nil
		}
		err = c.reviewCopies(ctx, time.Now())
		if err == nil {
			seen = scanned
		}
		return pauseFor(r, list), err
	})
}

// pauseFor returns the time until the next pass for the nodes that are left.
func pauseFor(r volumes.Review, left []*corev1.Node) time.Duration {
	pause := upkeepEvery
	for _, n := range left {
		if r.Nodes[n.Name].Responded.IsZero() {
			pause = min(pause, 3*reviewPause)
		}
		pause = min(pause, pauseAfter(r.Nodes[n.Name].Responded))
	}
	return pause
}

// pauseAfter returns the time until the next pass, which is short in the first minute after an event.
func pauseAfter(event time.Time) time.Duration {
	if time.Since(event) < upkeepEvery {
		return reviewPause
	}
	return upkeepEvery
}
