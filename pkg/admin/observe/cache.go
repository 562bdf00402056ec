package observe

import (
	"context"
	"maps"
	"slices"
	"sync"
)

// recent has the last result of each expensive source by its name, so that the alerts, the history and the metrics
// of a server share it. A command starts without results, and sees what the doctor would see.
var recent sync.Map

func (e Evidence) recentResults() map[Source]Evidence {
	kept := map[Source]Evidence{}
	for _, s := range sources {
		last, _ := recent.Load(s.name)
		if found, exists := last.(Evidence); exists && e.Scope == ForDaemon && e.Now.Sub(found.Now).Abs() < s.maxAge {
			kept[s.name] = found
		}
	}
	return kept
}

// addKept adds the recent results that show no fault, and reads the other sources again.
func (e *Evidence) addKept(ctx context.Context, kept map[Source]Evidence) {
	withKept := *e
	withKept.add(slices.Collect(maps.Values(kept)))
	var doubted []source
	for name := range kept {
		s := sourceNamed(name)
		isStale := s.isStale != nil && s.isStale(withKept)
		if isStale || e.options.Blames(withKept, name) {
			doubted = append(doubted, s)
			delete(kept, name)
		}
	}
	e.add(slices.Collect(maps.Values(kept)))
	e.add(e.readAll(ctx, doubted)())
}
