package issue

import (
	"cmp"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/health"
)

// State says whether an object works.
type State string

// The states.
const (
	Ready     State = "ready"
	Starting  State = "starting" // it is not ready yet, and nothing is known to be wrong
	Degraded  State = "degraded" // it serves, but has problems
	Failing   State = "failing"  // it does not serve, or some of its paths do not
	Unchecked State = "unknown"  // it could not be checked
)

// Category says in which part of the status a verdict counts.
type Category string

// The categories.
const (
	Site     Category = "site"
	Service  Category = "service" // one that clients outside the cluster or a site need
	Workload Category = "workload"
	Claim    Category = "claim"
	Machine  Category = "machine"
	Backup   Category = "backup"  // the snapshots, or the backups of one claim
	Address  Category = "address" // a floating one
	Cluster  Category = "cluster" // the API, an upgrade, a certificate or all applications
)

// Verdict is the state of one object, which follows from its issues.
type Verdict struct {
	Category              Category
	Kind, Namespace, Name string
	State                 State
	// Summary and Redundant are the Brief and Redundant of its worst issue.
	Summary   string
	Redundant bool
	// Silenced is set if the owner of the object wants no alerts about it.
	Silenced bool
	// Title is the name by which users know the object. For a site, that is its first host name.
	Title string
	// Issues are those with a Summary.
	Issues []Issue
}

func worse(a, b State) State {
	order := []State{Ready, Starting, Unchecked, Degraded, Failing}
	return order[max(slices.Index(order, a), slices.Index(order, b), 0)]
}

// Judge returns a verdict for each object to which an issue gives a state.
func Judge(issues []Issue) (list Verdicts) {
	type key struct {
		category Category
		name     objects.Name
	}
	index := map[key]int{}
	for _, f := range issues {
		if f.State == "" {
			continue
		}
		k := key{f.Category, f.About}
		if _, isKnown := index[k]; !isKnown {
			index[k] = len(list)
			title := cmp.Or(f.Title, objects.Name{Namespace: f.About.Namespace, Name: f.About.Name}.String())
			list = append(list, Verdict{Category: f.Category, Kind: f.About.Kind, Namespace: f.About.Namespace, Name: f.About.Name, Title: title})
		}
		list[index[k]].add(f)
	}
	order := []Category{Machine, Site, Service, Workload, Claim, Backup, Address, Cluster}
	slices.SortStableFunc(list, func(a, b Verdict) int {
		if a.Category == Backup && b.Category == Backup { // any server can have reported them first
			return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
		}
		return slices.Index(order, a.Category) - slices.Index(order, b.Category)
	})
	return list
}

func (v *Verdict) add(f Issue) {
	v.Silenced = v.Silenced || f.Silenced
	if f.Summary != "" {
		v.Issues = append(v.Issues, f)
	}
	// Of two issues with one state, the alphabet decides, so that the order of the reports changes nothing.
	comesFirst := f.State == v.State && f.Brief != "" && f.Brief < v.Summary
	if worse(v.State, f.State) == v.State && !comesFirst {
		return
	}
	v.State = f.State
	v.Summary = f.Brief
	v.Redundant = f.Redundant
	if f.State == Failing && !f.Redundant {
		v.Summary = cmp.Or(f.Brief, string(Failing))
	}
}

// KindCheck is the kind of a verdict with the problems of a subject that has no verdict of its own, such as
// the cluster DNS.
const KindCheck = "Check"

// Object returns the name of the object.
func (v Verdict) Object() objects.Name {
	return objects.Name{Kind: v.Kind, Namespace: v.Namespace, Name: v.Name}
}

// ID returns the name of the object in metrics and alerts.
func (v Verdict) ID() string { return v.Object().ID() }

// IsSystem reports whether the object is a workload in one of kelp's own namespaces.
func (v Verdict) IsSystem() bool {
	return v.Category == Workload && (v.Namespace == metav1.NamespaceSystem || v.Namespace == routing.Namespace)
}

// Has reports whether the object has an issue with a code.
func (v Verdict) Has(code health.Code) bool {
	return slices.ContainsFunc(v.Issues, func(f Issue) bool { return f.Code == code })
}
