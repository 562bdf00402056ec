package issue

import (
	"slices"
)

// Applications summarizes what users run in the cluster.
type Applications struct {
	Sites     Tally `json:"sites"`
	Workloads Tally `json:"workloads"`
	Claims    Tally `json:"claims"`
	// Problems counts the problems and warnings of the doctor about them, by cause.
	Problems int `json:"problems"`
	// Unknown says why nothing was counted.
	Unknown string `json:"unknown,omitempty"`
}

// Tally counts objects, and names those that are not ready.
type Tally struct {
	Total    int      `json:"total"`
	NotReady []string `json:"notReady,omitempty"`
	// Failing and Unchecked count some of those that are not ready.
	Failing   int `json:"failing,omitempty"`
	Unchecked int `json:"unchecked,omitempty"`
}

func (t *Tally) add(v Verdict) {
	t.Total++
	name := v.Namespace + "/" + v.Name
	switch v.State {
	case Ready:
	case Failing: // these are named first
		t.NotReady = slices.Insert(t.NotReady, t.Failing, name)
		t.Failing++
	case Unchecked:
		t.NotReady = append(t.NotReady, name)
		t.Unchecked++
	default:
		t.NotReady = append(t.NotReady, name)
	}
}

// KindApplications is the kind of the verdict that counts the problems of all that users run.
const KindApplications = "Applications"

// Tally counts the verdicts of a category. Workloads of kelp's namespaces count only if they fail.
func (l Verdicts) Tally(category Category) (t Tally) {
	for _, v := range l.Of(category) {
		if !v.IsSystem() || slices.ContainsFunc(v.Issues, func(f Issue) bool { return f.Alert != "" }) {
			t.add(v)
		}
	}
	return t
}
