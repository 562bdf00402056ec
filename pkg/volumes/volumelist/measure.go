package volumelist

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Measure sets the space that the volumes use now, if their nodes respond before ctx is done.
func (c Lister) Measure(ctx context.Context, list []Status) {
	byNode := map[string][]*Status{}
	for i := range list {
		if s := &list[i]; !s.Lost && !s.Deleted {
			byNode[s.Node] = append(byNode[s.Node], s)
		}
	}
	delete(byNode, "")
	var lags sync.WaitGroup
	lags.Go(func() { c.MeasureLags(ctx, list) })
	answers := fanout.Ask(ctx, slices.Collect(maps.Keys(byNode)), 0, func(ctx context.Context, node string) (job.Report, error) {
		j := job.Job{Kind: job.Measure}
		for _, s := range byNode[node] {
			if volumedir.IsStaticName(s.directory) {
				j.Static = append(j.Static, s.directory)
			}
		}
		return c.AskOnce(ctx, node, j)
	})
	lags.Wait()
	for _, a := range answers {
		for _, s := range byNode[a.Machine] {
			s.measured(a.Value, a.Err)
		}
	}
	c.addNewestCopies(ctx, list)
}

// measured adds the report of the volume's node. Without a size, that of the last backup remains.
func (s *Status) measured(r job.Report, err error) {
	if hidden, found := r.Hidden[s.directory]; found {
		s.Hidden = &hidden
	}
	switch used, found := r.Used[s.directory]; {
	case found:
		s.Used, s.Unwritable = used, r.Unwritable && !volumedir.IsStaticName(s.directory) && s.NodePath == ""
	case s.Operation != "":
	case err != nil:
		s.Unmeasured = true
	default:
		s.Missing = cmp.Or(job.Reason(r.Unusable[s.directory]), "its directory is missing")
	}
}

// addNewestCopies says what each volume that is missing or lost would get back.
func (c Lister) addNewestCopies(ctx context.Context, list []Status) {
	needsCopy := func(s Status) bool { return s.Lost || s.Missing != "" }
	if !slices.ContainsFunc(list, needsCopy) {
		return
	}
	found, err := c.FindCopies(ctx, volumes.Search{})
	if err != nil {
		return // Searched stays false
	}
	for i, s := range list {
		v, exists := found.VolumeOf(s.Claim)
		if !exists || !needsCopy(s) {
			continue
		}
		choice, _ := found.Choose(s.Claim, copies.Rule{Of: v.Identity(), Into: v.PV.Name}) // The fields say what is missing.
		if choice.Taken.Kind != "" {
			list[i].Newest = &choice.Taken
		}
		list[i].Searched = !slices.ContainsFunc(choice.Unasked, func(u copies.Unasked) bool { return u.Node != v.Node() })
	}
}
