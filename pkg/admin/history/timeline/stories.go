package timeline

import (
	"cmp"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
)

const (
	// slack is how far apart the records of one story may be. States are recorded up to a minute late, and
	// alerts and crashes have times of their own.
	slack = 3 * time.Minute
	// returnTime is how soon a problem must return to belong to the same story.
	returnTime = 5 * time.Minute
	// aftermath is how long a warning may follow a failure and still count as its recovery.
	aftermath = 10 * time.Minute
)

// Story is an incident with all that belongs to it.
type Story struct {
	period.Incident
	// Details are its further summaries, and how containers ended.
	Details []string
	// Returns is how often the problem came back within minutes.
	Returns int
}

// Tell returns the stories of a view, and the events that belong to none. No text decides what belongs together.
func Tell(v period.View) (stories []*Story, others []period.Event) {
	told := sets.New[period.Event]()
	for _, ofAlerts := range []bool{false, true} { // an alert joins the story of its problem
		for _, in := range v.Incidents {
			if ofAlerts == (in.Type == period.EventAlert) {
				told.Insert(in.Events()...)
				stories = add(stories, in)
			}
		}
	}
	stories = without(stories, (*Story).recoversWith)
	for _, e := range v.Events {
		i := slices.IndexFunc(stories, func(s *Story) bool { return s.explains(e) })
		if i >= 0 {
			stories[i].addDetails(e.Text)
		} else if !told.Has(e) {
			others = append(others, e)
		}
	}
	return without(stories, (*Story).follows), others
}

func add(stories []*Story, in period.Incident) []*Story {
	for _, s := range slices.Backward(stories) {
		isSameProblem := s.Code == in.Code && s.Node == in.Node && s.Object == in.Object
		areFailures := s.State == period.Failing && in.State == period.Failing && s.Type == in.Type && s.Kind == in.Kind && s.Name == in.Name
		switch {
		case in.Type == period.EventAlert && s.Type != period.EventAlert:
			if isSameProblem && s.covers(in.Start, slack) {
				s.Start = earlier(s.Start, in.Start) // alerts are checked more often
				return stories
			}
		case s.covers(in.Start, returnTime) && (isSameProblem || areFailures):
			s.extend(in)
			return stories
		}
	}
	return append(stories, &Story{Incident: in})
}

func (s *Story) extend(in period.Incident) {
	hasEnded := !s.End.IsZero() && in.Start.After(s.End)
	if hasEnded {
		s.Returns++
	}
	if !s.End.IsZero() && (in.End.IsZero() || in.End.After(s.End)) {
		s.End = in.End
	}
	s.CausedBy = cmp.Or(s.CausedBy, in.CausedBy)
	if !hasEnded || in.Code != s.Code { // the same problem has only other figures
		s.addDetails(in.Summary)
	}
}

func earlier(a, b time.Time) time.Time { return slices.MinFunc([]time.Time{a, b}, time.Time.Compare) }

// without returns the stories that are no part of another story. That story gets their details.
func without(stories []*Story, isPart func(whole, part *Story) bool) []*Story {
	return slices.DeleteFunc(slices.Clone(stories), func(part *Story) (isTold bool) {
		for _, whole := range stories {
			if whole != part && isPart(whole, part) {
				whole.addDetails(part.Details...)
				isTold = true
			}
		}
		return isTold
	})
}

// covers reports whether a time is within the story, or close to it.
func (s *Story) covers(t time.Time, margin time.Duration) bool {
	hasEnded := !s.End.IsZero() && t.After(s.End.Add(margin))
	return !hasEnded && !t.Before(s.Start.Add(-margin))
}

// recoversWith reports whether a short warning follows the failure of a site or a workload, such as a count of its restarts.
func (s *Story) recoversWith(warning *Story) bool {
	isApplication := s.Kind == period.KindSite || s.Kind == period.KindWorkload
	follows := s.State == period.Failing && warning.State != period.Failing && s.Name == warning.Name && s.covers(warning.Start, 0)
	return isApplication && follows && !s.End.IsZero() && !warning.End.IsZero() && s.covers(warning.End, aftermath)
}

// follows reports whether the story names another one as its cause, and lasts as long.
func (s *Story) follows(cause *Story) bool {
	coversEnd := !cause.End.IsZero() && s.covers(cause.End, slack)
	endsLater := s.End.IsZero() || coversEnd
	return s.CausedBy != "" && s.CausedBy == cause.Name && s.covers(cause.Start, slack) && endsLater
}

// explains reports whether an event is a crash during a failure, or at the start of a warning.
func (s *Story) explains(e period.Event) bool {
	if e.Type != period.EventCrash || e.Kind != s.Kind || e.Name != s.Name {
		return false
	}
	isDuringFailure := s.State == period.Failing && s.covers(e.Time, slack)
	return isDuringFailure || s.Start.Sub(e.Time).Abs() <= slack
}

func (s *Story) addDetails(texts ...string) {
	for _, text := range texts {
		if text != s.Summary && !slices.Contains(s.Details, text) {
			s.Details = append(s.Details, text)
		}
	}
}
