package alerts

import (
	"maps"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/verdict"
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
	// maxPerAgent limits the problems that an agent can add.
	maxPerAgent = 50
	// The cause of an alert has some lines of a problem.
	shownCauses    = 3
	causeBytes     = 400
	allCausesBytes = 600
)

// observation is what a server has found out in one pass. Machines that gave no report are missing.
type observation struct {
	self            string
	servers, agents map[string]Report
	members         []string          // the names of all other servers
	unreachable     map[string]string // servers, with the error
	survey          verdict.Survey
}

// acts reports whether this server sends: as the leader, or without one as the first that can.
func (e observation) acts() bool {
	if leader := e.leader(); leader != "" {
		return leader == e.self
	}
	return slices.Min(slices.Collect(maps.Keys(e.servers))) == e.self
}

func (e observation) leader() string {
	for name, r := range e.servers {
		if r.Leads {
			return name
		}
	}
	return ""
}

// view has the current problems by their keys.
type view struct {
	observation
	problems map[string]alert
}

// newView collects the problems. Those of components that move with the leader belong to no node.
func newView(e observation, leaderComponents []string) view {
	v := view{e, map[string]alert{}}
	for name, r := range e.agents {
		v.add(fromMachine, name, r.Problems[:min(len(r.Problems), maxPerAgent)]...)
	}
	for name, r := range e.servers {
		for _, p := range r.Problems {
			switch {
			case p.Code == webhookFailed: // over by the time that it arrives
			case slices.Contains(leaderComponents, p.Component):
				v.add(fromLeader, "", p)
			default:
				v.add(fromMachine, name, p)
			}
		}
	}
	if e.isolated() {
		v.add(fromSurvey, "", e.isolation())
	} else {
		v.addUnreachable()
	}
	v.add(fromSurvey, "", e.survey.Problems...)
	return v
}

// addUnreachable adds the servers that do not respond. That also works for those without a Node.
func (v view) addUnreachable() {
	for name, cause := range v.unreachable {
		v.add(fromSurvey, "", health.Problem{
			Code: verdict.NodeLost, Object: name, Cause: "the server does not respond to " + v.self + ": " + cause, Remedy: "kelp doctor",
		})
	}
}

func (v view) add(from source, node string, problems ...health.Problem) {
	clean := func(text string, limit int) string {
		return printable.Shorten(printable.Line(printable.Redact(text)), limit)
	}
	for _, p := range problems {
		a := alert{
			Code: health.Code(clean(string(p.Code), 60)), Object: clean(p.Object, 340), Node: node, Severity: health.Error,
			Remedy: clean(p.Remedy, 240), Source: from, Server: v.self,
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

// covers reports whether the view would have the problem of an alert, if that still existed.
func (v view) covers(a alert) bool {
	switch a.Source {
	case fromSurvey:
		checked := v.survey.Covers(a.Code) || a.Code == noQuorum
		_, lost := v.problems[alert{Code: verdict.NodeLost, Object: a.Object}.key()]
		hidden := lost && a.Code == verdict.NodePressure
		return checked && !hidden
	case fromLeader:
		return v.leader() != ""
	}
	_, serverReported := v.servers[a.Node]
	_, agentReported := v.agents[a.Node]
	removed := v.survey.Covers(verdict.NodeLost) && !slices.Contains(v.survey.Nodes, a.Node) && !slices.Contains(v.members, a.Node)
	return serverReported || agentReported || removed
}

// well reports whether the API works, and no alert with the severity error is still true.
func (v view) well(l ledger) bool {
	for key, a := range l {
		current, found := v.problems[key]
		unknown := !found && !v.covers(a) && a.Severity == health.Error
		broken := unknown || current.Severity == health.Error
		if a.firing() && broken {
			return false
		}
	}
	return !v.survey.Has(verdict.APIUnavailable)
}
