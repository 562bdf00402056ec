package hook

import (
	"slices"
	"time"
)

// MayFreeze reports whether a backup can freeze pods that use the same volumes. It freezes all of them, or none.
func MayFreeze(plans []Plan) bool {
	asks := slices.ContainsFunc(plans, func(p Plan) bool { return p.Freeze > 0 })
	forbids := slices.ContainsFunc(plans, func(p Plan) bool { return p.NoFreeze || p.Pause == 0 })
	allows := len(plans) > 0 && !forbids
	return asks || allows
}

// Lengthen gives LongPause to the pods that have the default.
func Lengthen(plans []Plan) {
	for i, p := range plans {
		if p.Pause > 0 && !p.HasTimeout {
			plans[i].Pause = LongPause
		}
	}
}

// FitProbes shortens the freeze of pods that are frozen together, until the probes of each pod tolerate it. The timeout
// of a pod overrides only its own probes.
func FitProbes(plans []Plan) {
	var limit time.Duration
	var strictest string
	for _, p := range plans {
		own := p.Probes.Tolerate
		if own == 0 {
			continue
		}
		if p.HasTimeout {
			own = max(own, p.Freeze, p.Pause)
		}
		if limit == 0 || own < limit {
			limit, strictest = own, p.Name
		}
	}
	for i, p := range plans {
		if limit > 0 && max(p.Freeze, p.Pause) > limit {
			plans[i].Freeze = min(p.Freeze, limit)
			plans[i].Pause = min(p.Pause, limit)
			plans[i].LimitedBy = strictest
		}
	}
}
