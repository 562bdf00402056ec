package timeline

import (
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/internal/wording"
)

// Fold tells each incident once. It takes events, the oldest first, and returns the incidents that their
// states, alerts and crashes describe, and all other events. Neither list is sorted.
func Fold(events []period.Event) (incidents []*Incident, others []period.Event) {
	incidents, others = foldStates(events)
	alerts, others := pairAlerts(others)
	ofStates := slices.Clone(incidents)
	for _, alert := range alerts {
		if in := incidentOf(alert, ofStates); in == nil {
			incidents = append(incidents, alert)
		} else if alert.Start.Before(in.Start) { // alerts are checked more often
			in.Start = alert.Start
		}
	}
	others = foldCrashes(others, incidents)
	incidents = foldCauses(incidents, period.KindWorkload)
	incidents = foldCauses(incidents, period.KindService)
	return incidents, withoutRepeatedEnds(others)
}

func foldStates(events []period.Event) (incidents []*Incident, others []period.Event) {
	byKey := map[stateKey]*stateSeries{}
	var all []*stateSeries
	for _, e := range events {
		state, cause, isState := stateOf(e)
		if !isState {
			others = append(others, e)
			continue
		}
		key := stateKey{e.Type, e.Kind, e.Name}
		if byKey[key] == nil {
			byKey[key] = new(stateSeries)
			all = append(all, byKey[key])
		}
		if !byKey[key].add(e, state, cause) {
			others = append(others, e)
		}
	}
	for _, s := range all {
		incidents = append(incidents, s.withoutRecoveries()...)
	}
	return incidents, others
}

// pairAlerts returns an incident for each alert that starts among some events.
func pairAlerts(events []period.Event) (alerts []*Incident, others []period.Event) {
	type alertKey struct {
		code, name string
		kind       period.Kind
	}
	open := map[alertKey][]*Incident{} // a node can have several alerts with one code
	for _, e := range events {
		if e.Type != period.EventAlert {
			others = append(others, e)
			continue
		}
		code, sentence, isEnd := alertOf(e)
		key := alertKey{code, e.Name, e.Kind}
		switch {
		case isEnd && len(open[key]) > 0:
			open[key][0].End = e.Time
			open[key] = open[key][1:]
		case isEnd, sentence == "":
			others = append(others, e)
		default:
			in := &Incident{Kind: e.Kind, Name: e.Name, Severity: e.Severity, Start: e.Time, Causes: splitCauses(sentence)}
			alerts = append(alerts, in)
			open[key] = append(open[key], in)
		}
	}
	return alerts, others
}

// incidentOf returns the incident that an alert has announced, or nil. What the leader reports about
// another object, such as a failover, is a state of the leader's node.
func incidentOf(alert *Incident, incidents []*Incident) (found *Incident) {
	first := alert.Causes[0]
	reason := withoutFigures(first[strings.LastIndex(first, ": ")+1:])
	for _, in := range incidents {
		sameObject := in.isAbout(alert.Kind, alert.Name)
		sameReason := reason != "" && strings.Contains(withoutFigures(in.Cause()), reason)
		sameStart := in.Start.Sub(alert.Start).Abs() <= slack
		mayHaveReported := in.Kind == period.KindNode || in.Kind == ""
		switch {
		case !in.covers(alert.Start):
		case sameObject && sameReason:
			return in
		case sameObject && sameStart, mayHaveReported && sameStart && sameReason && alert.Kind != period.KindNode:
			found = in
		}
	}
	return found
}

func foldCrashes(events []period.Event, incidents []*Incident) (others []period.Event) {
	for _, e := range events {
		if !isCrash(e) {
			others = append(others, e)
			continue
		}
		i := slices.IndexFunc(incidents, func(in *Incident) bool {
			isDuringFailure := in.Severity == period.Error && in.covers(e.Time)
			return in.isAbout(e.Kind, e.Name) && (isDuringFailure || in.Start.Sub(e.Time).Abs() <= slack)
		})
		if i < 0 {
			others = append(others, e)
			continue
		}
		incidents[i].addCrashes(e.Text)
	}
	return others
}

// foldCauses omits the incidents of a kind that another incident names as its cause, and covers.
func foldCauses(incidents []*Incident, kind period.Kind) (kept []*Incident) {
	for _, cause := range incidents {
		isTold := false
		for _, effect := range incidents {
			if cause.Kind == kind && effect.contains(cause) && Blames(effect.Kind, effect.Cause(), cause.Kind, cause.Name) {
				effect.addCrashes(cause.Crashes...)
				isTold = true
			}
		}
		if !isTold {
			kept = append(kept, cause)
		}
	}
	return kept
}

// Blames reports whether the text about an object names another object that it depends on.
func Blames(kind period.Kind, text string, otherKind period.Kind, other string) bool {
	layers := []period.Kind{period.KindSite, period.KindService, period.KindWorkload}
	dependsOn := slices.Contains(layers, kind) && slices.Index(layers, kind) < slices.Index(layers, otherKind)
	return dependsOn && wording.Mentions(text, wording.Object(other))
}

// withoutRepeatedEnds omits the end of an alert whose start is not among the events, if the state of its
// object says the same.
func withoutRepeatedEnds(events []period.Event) []period.Event {
	return slices.DeleteFunc(slices.Clone(events), func(alert period.Event) bool {
		return alert.Type == period.EventAlert && slices.ContainsFunc(events, func(e period.Event) bool {
			_, _, isState := stateOf(e)
			return isState && e.Kind == alert.Kind && e.Name == alert.Name && e.Time.Sub(alert.Time).Abs() <= slack
		})
	})
}
