package volumes

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Measure sets the space that the volumes use now, if their nodes respond before ctx is done. It
// returns why nodes cannot run restic, by node.
func (c *Cluster) Measure(ctx context.Context, list []Status) map[string]string {
	byNode := map[string][]*Status{}
	for i := range list {
		if s := &list[i]; !s.Lost && !s.Deleted {
			byNode[s.Node] = append(byNode[s.Node], s)
		}
	}
	delete(byNode, "")
	var mu sync.Mutex
	problems := map[string]string{}
	var nodes errgroup.Group
	nodes.SetLimit(32)
	c.measureLags(ctx, list, &nodes)
	for node, volumes := range byNode {
		nodes.Go(func() error {
			j := job.Job{Kind: job.Measure}
			for _, s := range volumes {
				if volumedir.IsStaticName(s.directory) {
					j.Static = append(j.Static, s.directory)
				}
			}
			r, err := c.askOnce(ctx, node, j)
			for _, s := range volumes {
				s.measured(r, err)
			}
			mu.Lock()
			defer mu.Unlock()
			if r.Restic != "" {
				problems[node] = job.Reason(r.Restic)
			}
			return nil
		})
	}
	_ = nodes.Wait() // none fails
	c.addNewestCopies(ctx, list)
	return problems
}

// measured adds the report of the volume's node. Without a size, that of the last backup remains.
func (s *Status) measured(r job.Report, err error) {
	if hidden, found := r.Hidden[s.directory]; found {
		s.Hidden = &hidden
	}
	switch used, found := r.Used[s.directory]; {
	case found:
		s.Used, s.Unwritable = used, r.Unwritable && !volumedir.IsStaticName(s.directory)
	case s.Operation != "":
	case err != nil:
		s.Unmeasured = true
	default:
		s.Missing = cmp.Or(job.Reason(r.Unusable[s.directory]), "its directory is missing")
	}
}

// addNewestCopies says what each volume that is missing or lost would get back.
func (c *Cluster) addNewestCopies(ctx context.Context, list []Status) {
	needsCopy := func(s Status) bool { return s.Lost || s.Missing != "" }
	if !slices.ContainsFunc(list, needsCopy) {
		return
	}
	found, err := c.FindCopies(ctx, Search{})
	if err != nil {
		return // Searched stays false
	}
	for i, s := range list {
		v, exists := found.volumeOf(s.Claim)
		if !exists || !needsCopy(s) {
			continue
		}
		choice, err := copies.Choose(found.Of(s.Claim), copies.Rule{Of: v.Identity(), Into: v.PV.Name})
		if err == nil {
			list[i].Newest = &choice.Taken
		}
		list[i].Searched = len(found.unaskedBesides(v)) == 0
	}
}
