package timeline

import (
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
)

const (
	// returnTime is how soon a problem must return to belong to the same incident.
	returnTime = 5 * time.Minute
	// aftermath is how long a warning may follow a failure and still count as its recovery.
	aftermath = 10 * time.Minute
)

// stateKey identifies a series of states. A claim has one for itself, and one for its backups.
type stateKey struct {
	recordedAs period.EventType
	kind       period.Kind
	name       string
}

// stateSeries builds the incidents of one object from its states. A failure is one incident, whatever its
// causes. Each warning is an incident of its own, so that a warning that lasts for weeks hides no other.
type stateSeries struct {
	incidents []*Incident
	open      []*Incident
}

// add adds the next state. It reports false for the end of a problem that began before the first event.
func (s *stateSeries) add(e period.Event, state period.State, cause string) (isTold bool) {
	causes := splitCauses(cause)
	fails := e.Severity == period.Error
	var failure *Incident
	var lasting []*Incident
	for _, in := range s.open {
		isWarning := in.Severity != period.Error
		switch {
		case fails && !isWarning:
			failure = in
		case fails, isWarning && slices.ContainsFunc(causes, in.hasCause):
			lasting = append(lasting, in)
		default:
			in.End = e.Time
		}
	}
	s.open = lasting
	if state == period.Ready {
		return len(s.incidents) > 0
	}
	added := slices.Clone(causes)
	for _, warning := range lasting {
		added = slices.DeleteFunc(added, warning.hasCause)
	}
	if failure != nil {
		failure.addCauses(added)
		s.open = append(s.open, failure)
		return true
	}
	if len(added) == 0 && !fails && len(lasting) > 0 {
		return true
	}
	if len(added) == 0 { // a warning has become a failure
		added = causes
	}
	s.begin(e, state, added)
	return true
}

// begin opens an incident, or the same incident again if that has only just ended.
func (s *stateSeries) begin(e period.Event, state period.State, causes []string) {
	for _, in := range slices.Backward(s.incidents) {
		justEnded := !in.End.IsZero() && e.Time.Sub(in.End) <= returnTime
		sameProblem := e.Severity == period.Error || slices.ContainsFunc(causes, in.hasCause)
		if justEnded && sameProblem && in.Severity == e.Severity {
			in.End = time.Time{}
			in.Returns++
			in.addCauses(causes)
			s.open = append(s.open, in)
			return
		}
	}
	in := &Incident{Kind: e.Kind, Name: e.Name, Severity: e.Severity, State: state, Start: e.Time, Causes: causes}
	s.incidents = append(s.incidents, in)
	s.open = append(s.open, in)
}

// withoutRecoveries returns the incidents without the short warnings that follow a failure of a site or a
// workload, such as a count of its recent restarts.
func (s *stateSeries) withoutRecoveries() (list []*Incident) {
	var failure *Incident
	for _, in := range s.incidents {
		if in.Severity == period.Error {
			failure = in
		}
		isApplication := in.Kind == period.KindSite || in.Kind == period.KindWorkload
		follows := failure != nil && failure != in && !failure.End.IsZero() && !in.Start.After(failure.End)
		isShort := follows && !in.End.IsZero() && in.End.Sub(failure.End) <= aftermath
		if !isApplication || !isShort {
			list = append(list, in)
		}
	}
	return list
}
