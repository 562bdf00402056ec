package telemetry

import (
	"math/bits"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// The memory for the outcomes of a route is fixed.
const (
	maxResults     = 32
	maxWorked      = 32
	maxNeverWorked = 8
	// resultsPerURL is how many of its last requests decide whether a URL works.
	resultsPerURL = 5
	// worksFor is how long a URL counts as working, or as one that has never worked, without another
	// request. It delays the verdict about a site that has just broken.
	worksFor = 90 * time.Second
)

// outcomes remembers how the last requests of a route have ended. Times are ages of the route.
type outcomes struct {
	results []result // a ring
	next    int
	status  int // of the newest failure
	// Broken URLs have a list of their own, so that they cannot displace those that have worked.
	worked, neverWorked []resource
}

type result struct {
	at     time.Duration
	failed bool
	status int // of a failure
}

// resource is a URL, or the first directory of URLs.
type resource struct {
	hash     uint64
	at       time.Duration // of the last request
	requests uint8         // up to resultsPerURL
	failures uint8         // a bit for each of them
}

func (r *resource) add(end result) {
	r.at = end.at
	r.requests = min(r.requests+1, resultsPerURL)
	r.failures = (r.failures << 1) & (1<<resultsPerURL - 1)
	if end.failed {
		r.failures |= 1
	}
}

func (r *resource) fails() bool { return 2*bits.OnesCount8(r.failures) > int(r.requests) }

func (o outcomes) clone() outcomes {
	o.results = slices.Clone(o.results)
	o.worked = slices.Clone(o.worked)
	o.neverWorked = slices.Clone(o.neverWorked)
	return o
}

func (o *outcomes) add(v visit, end result) {
	if len(o.results) < maxResults {
		o.results = append(o.results, result{})
	}
	o.results[o.next] = end
	o.next = (o.next + 1) % maxResults
	if end.failed {
		o.status = end.status
	}

	if end.failed && find(o.worked, v.url) == nil {
		findOrAdd(&o.neverWorked, v.directory, maxNeverWorked).add(end)
		return
	}
	findOrAdd(&o.worked, v.url, maxWorked).add(end)
}

func find(list []resource, hash uint64) *resource {
	i := slices.IndexFunc(list, func(r resource) bool { return r.hash == hash })
	if i < 0 {
		return nil
	}
	return &list[i]
}

// findOrAdd returns a resource. In a full list, a new one replaces the one with the oldest request.
func findOrAdd(list *[]resource, hash uint64, limit int) *resource {
	if known := find(*list, hash); known != nil {
		return known
	}
	if len(*list) < limit {
		*list = append(*list, resource{hash: hash})
		return &(*list)[len(*list)-1]
	}
	oldest := &(*list)[0]
	for i := range *list {
		if (*list)[i].at < oldest.at {
			oldest = &(*list)[i]
		}
	}
	*oldest = resource{hash: hash}
	return oldest
}

func (o *outcomes) recent(now time.Duration) routing.Outcomes {
	sum := routing.Outcomes{HasWorked: len(o.worked) > 0}
	for _, end := range o.results {
		age := now - end.at
		switch {
		case age >= routing.OutcomeWindow:
		case end.failed:
			sum = sum.Add(routing.Outcomes{Requests: 1, Failed: 1, Status: o.status, SinceFailure: age})
		default:
			sum.Requests++
		}
	}
	for _, r := range o.worked {
		switch age := now - r.at; {
		case r.fails() && age < routing.OutcomeWindow:
			sum.Broken++
		case age < worksFor:
			sum.Working++
		}
	}
	for _, r := range o.neverWorked {
		if now-r.at < worksFor {
			sum.NeverWorked++
		}
	}
	return sum
}
