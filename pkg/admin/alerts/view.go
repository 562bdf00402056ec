package alerts

import (
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// source says who can tell that a problem has ended.
type source string

const (
	fromMachine source = "machine"
	fromLeader  source = "leader"
	fromSurvey  source = "survey"
)

const (
	// The cause of an alert has some lines of a problem.
	shownCauses    = 3
	causeBytes     = 400
	allCausesBytes = 600
)

// observation is what a server has found out in one pass.
type observation struct {
	self     string
	machines observe.Machines
	survey   survey
	// newTerm is set if this server has just become the leader. The components of a new leader have not found
	// their problems yet.
	newTerm bool
}

// acts reports whether this server sends: as the leader, or without one as the first that can.
func (e observation) acts() bool {
	if leader := e.leader(); leader != "" {
		return leader == e.self
	}
	return !slices.ContainsFunc(e.machines.Servers(), func(m observe.Machine) bool { return m.Err == "" && m.Name < e.self })
}

func (e observation) leader() string {
	for _, m := range e.machines.Servers() {
		if m.Report.Leads {
			return m.Name
		}
	}
	return ""
}

// view has the current problems by their keys.
type view struct {
	observation
	problems map[string]alert
}

func newView(e observation, leaderComponents []string) view {
	v := view{e, map[string]alert{}}
	v.add(e.survey.Alerts, leaderComponents)
	return v
}

// add collects the problems. Those of components that move with the leader belong to no node.
func (v view) add(issues []issue.Issue, leaderComponents []string) {
	clean := func(text string, limit int) string {
		return printable.Shorten(printable.Line(printable.Redact(text)), limit)
	}
	for _, f := range issues {
		p := f.Problem()
		from := fromMachine
		node := f.Reporter
		switch m, _ := v.machines.Named(f.Reporter); {
		case f.Reporter == "":
			from = fromSurvey
		case m.Server && p.Code == webhookFailed: // over by the time that it arrives
			continue
		case m.Server && slices.Contains(leaderComponents, p.Component):
			from = fromLeader
			node = ""
		}
		a := alert{
			Code: health.Code(clean(string(p.Code), 60)), Object: clean(p.Object, 340), Node: node, Severity: health.Error,
			Remedy: clean(p.Remedy, 240), Source: from, Component: clean(p.Component, 60), Server: v.self,
		}
		// The cause can be in another application, such as its database.
		if a.Code == issue.SiteDown && !strings.Contains(a.Remedy, "kelp doctor") {
			a.Remedy = strings.TrimSuffix("kelp doctor; "+a.Remedy, "; ")
		}
		a.Root = shortRoot(f.Root)
		a.Subject = subjectOf(f)
		if isOfSchedule(a.Code) {
			a.LastSnapshot = v.survey.LastSnapshot.UTC()
		}
		// The newest cause is usually the last, and must not be cut off.
		causes := strings.Split(strings.TrimSpace(p.Cause), "\n")
		a.Causes = len(causes)
		if len(causes) > shownCauses {
			causes = append(causes[:shownCauses-1], causes[len(causes)-1])
		}
		for i, cause := range causes {
			causes[i] = clean(cause, min(causeBytes, allCausesBytes/len(causes)))
		}
		a.Cause = strings.Join(causes, "; ")
		if p.Severity == health.Warning {
			a.Severity = health.Warning
		}
		v.problems[a.key()] = a
	}
}

// well reports whether the API works, and no alert with the severity error is still true.
func (v view) well(l ledger) bool {
	for key, a := range l {
		current, found := v.problems[key]
		unknown := !found && !v.covers(a) && a.Severity == health.Error
		stillMissing := isOfSchedule(a.Code) && a.Severity == health.Error && v.awaitsSuccess(a) // only a warning after a restart
		broken := unknown || stillMissing || current.Severity == health.Error
		if a.firing() && broken {
			return false
		}
	}
	return !v.survey.Has(issue.APIUnavailable)
}
