package alerts

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
	"github.com/kelp-project/kelp/pkg/admin/history/timeline"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/health"
)

const (
	// incidentsDocument is the ledger of incidents in the cluster state. Format 7 would send its entries as alerts if
	// they were in the same document.
	incidentsDocument = "incidents"
	// toHistory is the receiver of that ledger.
	toHistory = "history"
)

// subject is the thing whose state a problem changes.
type subject struct {
	record.Key
	Type     period.EventType `json:"type"`
	State    period.State     `json:"state"`
	After    period.State     `json:"after,omitempty"`
	CausedBy string           `json:"causedBy,omitempty"`
}

func subjectOf(f issue.Issue) subject {
	s := subject{Key: record.KeyOf(f.Category, f.About), Type: period.EventVerdict, State: period.State(f.State), CausedBy: f.CausedBy.ID()}
	s.Name = timeline.Name(s.Name)
	if f.Category == issue.Backup {
		s.Type = period.EventBackup
	}
	return s
}

// Incidents is the ledger of all problems, which the leader keeps also without a webhook. Its entries have the keys of
// alerts, and end on the same evidence, but they start and end at once.
type Incidents struct {
	sender *Sender
	ledger ledger
	began  time.Time
	loaded bool
}

// Incidents returns the ledger for a term of the leader.
func (s *Sender) Incidents() *Incidents {
	return &Incidents{sender: s, ledger: ledger{}, began: time.Now()}
}

func (in *Incidents) load(ctx context.Context) {
	in.loaded = in.loaded || in.sender.share(ctx, incidentsDocument, in.ledger, nil)
}

// Open returns the problems of the leader with a code that have not ended.
func (in *Incidents) Open(ctx context.Context, code health.Code) (list []health.Problem) {
	in.load(ctx)
	for _, a := range in.ledger.filter(func(a alert) bool { return a.Code == code && a.Source == fromLeader && a.firing() }) {
		list = append(list, health.Problem{Code: a.Code, Object: a.Object, Cause: a.Cause})
	}
	return list
}

// Track starts and ends the incidents of some issues, given the states of all things. It returns the records of the
// incidents and the alerts that are open, or have ended in the last hours.
func (in *Incidents) Track(ctx context.Context, judged judge.Result, issues []issue.Issue, states map[record.Key]period.State) (list []period.Incident) {
	s := in.sender
	in.load(ctx)
	o := observation{self: s.Config.Node.Name, machines: judged.Machines, survey: surveyOf(judged), newTerm: time.Since(in.began) < observe.SettleTime}
	v := newView(o, s.LeaderComponents)
	in.ledger.track(v, v.only(issues, s.LeaderComponents), states, judged.Now.UTC())
	s.share(ctx, incidentsDocument, in.ledger, nil)
	for _, a := range in.ledger {
		list = append(list, a.record())
	}
	if !s.Enabled.On() {
		return list
	}
	ctx, cancel := context.WithTimeout(ctx, shareTimeout)
	defer cancel()
	sent, _ := state.Get[ledger](ctx, s.Documents, document) // otherwise a later pass has them
	for _, a := range sent {
		r := a.record()
		r.Type = period.EventAlert
		r.Severity = period.Severity(a.Severity)
		r.State = ""
		list = append(list, r)
	}
	return list
}

// only returns the problems of some issues by their keys.
func (v view) only(issues []issue.Issue, leaderComponents []string) map[string]alert {
	v.problems = map[string]alert{}
	v.add(issue.Merge(issues), leaderComponents)
	return v.problems
}

// track ends an incident only if its problem was looked for, and its thing is not just starting.
func (l ledger) track(v view, problems map[string]alert, states map[record.Key]period.State, now time.Time) {
	count := map[health.Code]int{}
	for key, a := range l {
		_, isPresent := problems[key]
		state := states[a.Subject.Key]
		if a.Subject.Type == period.EventBackup {
			state = ""
		}
		isOpen := state == period.Starting || state == period.Unknown
		works := state == period.Ready && a.Source == fromSurvey
		isUnproven := v.isUndecided(a) || !v.hasLookedFor(a)
		switch {
		case !a.firing():
		case isPresent, isOpen, !works && isUnproven:
			count[a.Code]++
		default:
			a.Ended = now
			a.Subject.After = state
			l.put(a, now)
		}
	}
	for key, a := range problems {
		old, isKnown := l[key]
		switch {
		case isKnown && old.firing():
			if next := old.continuedBy(a); next != old {
				l.put(next, now)
			}
		case count[a.Code] < maxPerCode:
			count[a.Code]++
			a.Started = now
			a.Told = toHistory
			l.put(a, now)
		}
	}
}

// continuedBy returns an incident with a worse state or a further cause. Other words for the same cause change nothing.
func (a alert) continuedBy(now alert) alert {
	hasNewCause := now.Root != a.Root || now.Causes > a.Causes
	if hasNewCause && !strings.Contains(a.Cause, now.Cause) && len(a.Cause)+len(now.Cause) < allCausesBytes {
		a.Cause += "; " + now.Cause
		a.Root = now.Root
		a.Causes = max(a.Causes, now.Causes)
	}
	if now.Subject.State == period.Failing {
		a.Subject.State = period.Failing
	}
	a.Subject.CausedBy = cmp.Or(now.Subject.CausedBy, a.Subject.CausedBy)
	return a
}

func (a alert) record() period.Incident {
	s := a.Subject
	r := period.Incident{Type: s.Type, Code: string(a.Code), Node: a.Node, Object: a.Object, Kind: s.Kind, Name: cmp.Or(s.Name, a.Object)}
	r.Severity = period.Warning
	if s.State == period.Failing {
		r.Severity = period.Error
	}
	r.State = s.State
	r.After = s.After
	r.Start = a.Started
	r.End = a.Ended
	r.CausedBy = s.CausedBy
	r.Summary = a.Cause
	if a.Source != fromSurvey && a.Code != "" {
		r.Summary = a.sentence()
	}
	return r
}
