package sample

import (
	"maps"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
	"github.com/kelp-project/kelp/pkg/admin/history/timeline"
	"github.com/kelp-project/kelp/pkg/admin/issue"
)

// startPatience is how long a new site that does not work yet is recorded as starting instead of failing.
const startPatience = 5 * time.Minute

// firstStarts knows which sites and Services have never worked. Their availability begins when they first
// work. A site counts as new only on evidence, so that a restart of kelp hides no outage.
type firstStarts struct {
	worked  map[record.Key]bool
	waiting map[record.Key]time.Time // since when
	// areListed is set once a complete list of the sites was seen. Any other site is new then.
	areListed bool
	// marks are those of the previous leader, and isFirstTerm is set if nothing was recorded before.
	marks       record.Marks
	isFirstTerm bool
}

// Resume continues from the marks of the previous leader. isFirstTerm is set if no server has any records.
func (s *Sampler) Resume(marks record.Marks, isFirstTerm bool) {
	s.starts = firstStarts{marks: marks, isFirstTerm: isFirstTerm}
}

// neverWorked returns the fact that keeps a first start for the next leader. It causes no event.
func neverWorked(k record.Key) timeline.Fact {
	return timeline.Fact{Event: period.Event{Type: period.EventStart, Kind: k.Kind, Name: k.Name}, Value: "awaited"}
}

// waitingSince reports whether a site had never worked until the previous observation, and since when.
func (f firstStarts) waitingSince(k record.Key, now time.Time) (since time.Time, isWaiting bool) {
	if since, isWaiting := f.waiting[k]; isWaiting {
		return since, true
	}
	if f.worked[k] {
		return time.Time{}, false
	}
	return now, f.areListed || f.isFirstTerm || neverWorked(k).In(f.marks)
}

// findFirstStarts notes the sites that had never worked when this minute began.
func (p *pass) findFirstStarts(list issue.Verdicts) {
	next := firstStarts{areListed: true, worked: map[record.Key]bool{}, waiting: map[record.Key]time.Time{}}
	if before := p.before.starts; len(p.Cluster.Errs) > 0 { // a site that this list lacks is not new in the next list
		next.areListed = before.areListed
		next.marks = before.marks
		next.isFirstTerm = before.isFirstTerm
		maps.Copy(next.worked, before.worked)
		maps.Copy(next.waiting, before.waiting)
	}
	for _, v := range append(list.Of(issue.Site), list.Of(issue.Service)...) {
		k := thingOf(v)
		since, isWaiting := p.before.starts.waitingSince(k, p.Now)
		if isWaiting {
			p.firstStarts[k] = since
		}
		if !isWaiting || p.works(k, v) {
			next.worked[k] = true
			delete(next.waiting, k)
			continue
		}
		next.waiting[k] = since
		p.Facts = append(p.Facts, neverWorked(k))
	}
	for i := range p.Cluster.Services { // a Service has no verdict while it has no pods
		k := keyOf(period.KindService, "Service/"+p.Cluster.Services[i].Namespace+"/"+p.Cluster.Services[i].Name)
		if p.before.starts.worked[k] {
			next.worked[k] = true
		}
	}
	p.after.starts = next
}

// works reports whether a site works now, or has answered a request since the previous observation.
func (p *pass) works(k record.Key, v issue.Verdict) bool {
	for _, ofMinute := range p.Visits {
		counts := ofMinute[k.Name]
		if counts == nil {
			continue
		}
		for _, worked := range counts.Worked {
			if worked > 0 {
				return true
			}
		}
	}
	return v.State == issue.Ready || v.State == issue.Degraded
}

// recordedState returns the state of an object for the charts and the timeline. The verdict of a site is
// failing while its first pod starts. That of a Service tells a start from a failure.
func (p *pass) recordedState(k record.Key, state period.State) period.State {
	since, isNew := p.firstStarts[k]
	if isNew && k.Kind == period.KindSite && state == period.Failing && p.Now.Sub(since) < startPatience {
		return period.Starting
	}
	return state
}

// omitFirstStarts keeps the time before a site first worked out of its availability.
func (p *pass) omitFirstStarts(cells record.Cells) {
	for k := range p.firstStarts {
		if c := cells[k]; c != nil && c.DownMillis > 0 {
			c.Seconds = 0
			c.DownMillis = 0
		}
	}
}
