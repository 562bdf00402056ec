package telemetry

import (
	"encoding/json"
	"hash/maphash"
	"math/bits"
	"net/http"
	"path"
	"slices"
	"strings"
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

var hashSeed = maphash.MakeSeed()

func hashURL(r *http.Request) uint64 {
	return maphash.Comparable(hashSeed, [3]string{r.Method, r.URL.Path, r.URL.RawQuery})
}

func hashDirectory(r *http.Request) uint64 {
	first, _, _ := strings.Cut(path.Clean("/" + r.URL.Path)[1:], "/")
	return maphash.String(hashSeed, strings.ToLower(first))
}

// tellsAboutSite reports whether the end of a request depends on the site, and not on its visitor.
func tellsAboutSite(status int, reason routing.Reason) bool {
	switch {
	case reason != "":
		return reason.IsFault()
	case status == http.StatusNotImplemented, status == http.StatusHTTPVersionNotSupported:
		return false
	}
	return status < http.StatusBadRequest || status >= http.StatusInternalServerError
}

func (o *outcomes) add(r *http.Request, status int, at time.Duration) {
	end := result{at: at, failed: status >= http.StatusInternalServerError}
	if len(o.results) < maxResults {
		o.results = append(o.results, result{})
	}
	o.results[o.next] = end
	o.next = (o.next + 1) % maxResults
	if end.failed {
		o.status = status
	}

	url := hashURL(r)
	if end.failed && find(o.worked, url) == nil {
		findOrAdd(&o.neverWorked, hashDirectory(r), maxNeverWorked).add(end)
		return
	}
	findOrAdd(&o.worked, url, maxWorked).add(end)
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

func (r *Route) addOutcome(request *http.Request, status int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.outcomes.add(request, status, time.Since(r.created))
}

func (r *Route) recentOutcomes() routing.Outcomes {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.outcomes.recent(time.Since(r.created))
}

// ServeOutcomes responds with routing.RecentOutcomes. Any pod can ask, so it has only numbers.
func (m *Metrics) ServeOutcomes(w http.ResponseWriter, _ *http.Request) {
	all := routing.RecentOutcomes{}
	m.mu.Lock()
	for name, r := range m.routes {
		if recent := r.recentOutcomes(); recent != (routing.Outcomes{}) {
			all[name] = recent
		}
	}
	m.mu.Unlock()
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(all) // the client may have left
}
