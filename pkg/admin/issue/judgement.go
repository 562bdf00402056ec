package issue

import (
	"cmp"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// Judgement is what an issue means outside the doctor.
type Judgement struct {
	// State is that of the object, unless another issue is worse. It is empty if the issue changes no verdict.
	State    State
	Category Category
	// Brief is what the last line of the status says of the object, such as "not ready". Of an unchecked
	// object, it is the name in that line.
	Brief string
	// Summary and Remedy are for alerts and the history, so they quote nothing that a container wrote.
	Summary, Remedy string
	// Alert is the severity of the alert, or empty without an alert.
	Alert health.Severity
	// Undecided is set if it is open whether the problem with the Code exists, so that its alert does not end. Without
	// an Object, that holds for all alerts with the code.
	Undecided bool
	// CausedBy is the workload or the Service whose failure the Summary names.
	CausedBy objects.Name
	// Silenced is set if the owner of the object wants no alerts about it.
	Silenced bool
	// Redundant is set if the issue of another object already shows the same trouble.
	Redundant bool
	// Title is the name by which users know the object, if that is not its own.
	Title string
	// InApplications is set for what the status counts as a problem in applications.
	InApplications bool
}

// Has returns an issue that only says that an object was checked, and has a state.
func Has(category Category, name objects.Name, state State) Issue {
	return Issue{}.On(category, name).Makes(state, "")
}

// Undecided returns an issue that only keeps an alert from ending.
func Undecided(code health.Code, object string) Issue {
	return Issue{Code: code, Object: object, Judgement: Judgement{Undecided: true}}
}

// On returns the issue with its object.
func (f Issue) On(category Category, name objects.Name) Issue {
	f.Category = category
	f.About = name
	return f
}

// Makes returns the issue with the state that it gives its object.
func (f Issue) Makes(state State, brief string) Issue {
	f.State = state
	f.Brief = brief
	f.Summary = cmp.Or(f.Summary, printable.Line(f.Line()))
	return f
}

// Raise returns the issue with an alert about its object.
func (f Issue) Raise(code health.Code, severity health.Severity, summary, remedy string) Issue {
	f.Code = code
	f.Object = cmp.Or(f.Object, f.About.ID())
	f.Alert = severity
	f.Summary = summary
	f.Remedy = remedy
	return f
}

// Alerting is like Raise, with the level and the words of the issue.
func (f Issue) Alerting(code health.Code) Issue {
	return f.Raise(code, f.Severity(), printable.Line(f.Line()), strings.Join(f.Next, "; "))
}

// Severity returns the level in the form of alerts and reports.
func (f Issue) Severity() health.Severity {
	if f.Level == Problem {
		return health.Error
	}
	return health.Warning
}

// Unprinted returns the issue without its line in the doctor.
func (f Issue) Unprinted() Issue {
	f.Text = ""
	return f
}

// Problem returns the alert of the issue in the form of reports.
func (f Issue) Problem() health.Problem {
	return health.Problem{Code: f.Code, Object: f.Object, Severity: f.Alert, Component: f.Component, Cause: f.Summary, Remedy: f.Remedy}
}

// Merge returns one issue for those with the same code, object and reporter. Its summary has a line for each.
func Merge(issues []Issue) (list []Issue) {
	type key struct {
		code             health.Code
		object, reporter string
	}
	index := map[key]int{}
	for _, f := range issues {
		k := key{f.Code, f.Object, f.Reporter}
		i, isKnown := index[k]
		if !isKnown {
			index[k] = len(list)
			list = append(list, f)
			continue
		}
		list[i].Summary += "\n" + f.Summary
		list[i].Root += f.Root
		list[i].State = worse(list[i].State, f.State)
		if f.Alert == health.Error {
			list[i].Alert = f.Alert
		}
	}
	return list
}

// Unread returns the issue about a part of the cluster that could not be checked. All of these are one alert.
func Unread(part, text, remedy string) Issue {
	f := NewUnknown(SubjectCluster, text).On(Cluster, objects.Name{Kind: part, Name: SubjectCluster})
	return f.Raise(CheckFailed, health.Warning, text, remedy).Makes(Unchecked, part)
}
