package telemetry

import (
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/gateway/visits"
)

// site remembers what the visitors of a route have got.
type site struct {
	all outcomes
	// pages lacks the static files, which outnumber the pages and keep working when the application does not.
	pages      outcomes
	paces      paces
	failure    failure
	home       homeFailures
	rejections rejections
	last       visits.Outcome // of the newest visit
}

// ending is what became of a visit.
type ending struct {
	status   int
	reason   routing.Reason // if the gateway has answered
	wait     time.Duration  // from the arrival of the request until the response began, or the visitor left
	redirect redirect
	file     bool
	page     bool // whether the response is a whole web page
}

func (s *site) add(v visit, e ending, at time.Duration) {
	s.last = visits.Neutral
	s.rejections.add(v, e, at)
	switch {
	case e.reason == routing.ClientClosed:
		if e.wait >= longWait && s.paces.expectAnswer(v, e.wait) {
			s.addUnanswered([]visit{v}, at)
		}
	case !tellsAboutSite(e.status, e.reason), e.redirect == onward:
	case e.status >= http.StatusInternalServerError, e.redirect == circle:
		s.addFailure(v, e.status, at)
	default:
		s.addResponse(v, e, at)
	}
}

func (s *site) addResponse(v visit, e ending, at time.Duration) {
	if v.timed && !v.asset {
		s.paces.add(v, e, at)
	}
	if s.paces.overdue(v, e.wait) {
		s.addFailure(v, routing.StatusUnanswered, at)
		return
	}
	s.last = visits.Worked
	if v.home {
		s.home = homeFailures{}
	}
	s.all.add(v, result{at: at})
	if !e.file || find(s.pages.worked, v.url) != nil {
		s.pages.add(v, result{at: at})
	}
}

// addUnanswered records visits that have waited in vain. Those that can be long polls are no failures.
func (s *site) addUnanswered(waiting []visit, at time.Duration) {
	for _, v := range waiting {
		s.paces.addWaiter(v, at)
	}
	apiHangs := s.paces.apiHangs(at)
	for _, v := range waiting {
		if apiHangs || s.paces.isPage(v) {
			s.addFailure(v, routing.StatusUnanswered, at)
		}
	}
}

func (s *site) addFailure(v visit, status int, at time.Duration) {
	s.last = visits.Failed
	if v.home {
		s.home.add(v, at)
	}
	s.failure.add(v, find(s.pages.worked, v.url) != nil, at)
	end := result{at: at, failed: true, status: status}
	s.all.add(v, end)
	s.pages.add(v, end)
}

// recent returns the outcomes, with the overdue visits that still wait as failures.
func (s *site) recent(overdue []visit, now time.Duration) routing.Outcomes {
	with := site{all: s.all.clone(), pages: s.pages.clone(), paces: slices.Clone(s.paces), home: s.home}
	with.addUnanswered(overdue, now)
	// Static files still speak for a site on which only invented URLs fail.
	seen := with.all.recent(now)
	pages := with.pages.recent(now)
	realPageFails := pages.Broken > 0 || with.home.ofSeveral(now)
	if realPageFails && pages.SiteFails() {
		seen = pages
	}
	seen.HomeFails = with.home.recent(now) && pages.Working == 0 && pages.Failed > 0
	if seen.HomeFails && seen.Failed == 0 { // static files have displaced the failure
		seen = seen.Add(routing.Outcomes{Requests: 1, Failed: 1, Status: pages.Status, SinceFailure: pages.SinceFailure})
	}
	seen.Rejected = s.rejections.recent(now)
	return seen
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

func (r *Route) begin(request *Recorder) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.open[request] = struct{}{}
}

func (r *Route) end(request *Recorder, e ending) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.open, request)
	v := request.visit
	v.timed = v.timed && e.wait != untimed
	r.site.add(v, e, time.Since(r.created))
	r.visits.Count(time.Now(), r.site.last, e.wait)
}

func (r *Route) recentOutcomes() routing.Outcomes {
	r.mu.Lock()
	defer r.mu.Unlock()
	var overdue []visit
	for request := range r.open {
		// A request that is stuck for good says nothing once later ones for its URL get answers.
		waits := !request.answered.Load() && !r.site.paces.answeredSince(request.visit, request.began.Sub(r.created))
		if waits && r.site.paces.overdue(request.visit, request.waited()) {
			overdue = append(overdue, request.visit)
		}
	}
	return r.site.recent(overdue, time.Since(r.created))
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
