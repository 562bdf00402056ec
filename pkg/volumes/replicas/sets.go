package replicas

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
)

// Flag is the name of the flag with which a command replaces the data of replicas without a question.
const Flag = "replace-replicas"

// procedure is how to restore replicas safely.
const procedure = "restore one instance while the others are stopped, and let them copy it: see docs/recover.md#restore-a-replicated-database"

// Set is the claims of at least two replicas.
type Set struct {
	// Owner names their StatefulSet or operator, such as "StatefulSet shop/db".
	Owner string
	// Claims are namespace/name, and sorted.
	Claims []string
}

// Error reports that a command would replace the existing data of replicas.
type Error struct{ Sets []Set }

// Error names the replicas, and what can go wrong.
func (e Error) Error() string {
	var parts []string
	for _, s := range e.Sets {
		parts = append(parts, fmt.Sprintf("claims %s belong to replicas of %s", strings.Join(s.Claims, ", "), s.Owner))
	}
	return fmt.Sprintf("%s: their copies are from different moments, so the replicas may no longer fit together, "+
		"and the application may fail over instead of going back", strings.Join(parts, "; "))
}

// Hint names both ways on.
func (e Error) Hint() string {
	return fmt.Sprintf("%s; to replace the data anyway, pass --%s", procedure, Flag)
}

// Warning returns the text that precedes the question on a terminal.
func (e Error) Warning() string {
	return fmt.Sprintf("The %s.\nIf the application replicates its data, answer no. Then %s", e.Error(), procedure)
}

// Check returns an [Error] if one of the claims whose existing data a command replaces belongs to a replica. These
// claims are namespace/name. The objects can be of any namespaces. Claims, pods, StatefulSets and Deployments must have
// their Go types. Custom resources need only their kind and metadata. Without them, all that an operator runs in one
// namespace counts as one application.
func Check(objects []runtime.Object, replaced []string) error {
	var affected []Set
	for _, namespace := range namespacesOf(replaced) {
		for _, s := range setsOf(inventoryOf(objects, namespace).instances()) {
			if sets.New(s.Claims...).HasAny(replaced...) {
				affected = append(affected, s)
			}
		}
	}
	if len(affected) == 0 {
		return nil
	}
	return Error{Sets: affected}
}

func namespacesOf(claims []string) []string {
	namespaces := sets.New[string]()
	for _, claim := range claims {
		namespace, _, _ := strings.Cut(claim, "/")
		namespaces.Insert(namespace)
	}
	return sets.List(namespaces)
}

// setsOf returns the replicas of each owner. It leaves out an owner whose replicas are part of another set.
func setsOf(all instances) (distinct []Set) {
	byOwner := map[string][]string{}
	for _, claim := range slices.Sorted(maps.Keys(all)) {
		for owner := range sets.New(all[claim].of...) {
			byOwner[owner] = append(byOwner[owner], claim)
		}
	}
	var found []Set
	for owner, claims := range byOwner {
		s := Set{Owner: owner}
		for _, claim := range claims {
			if slices.ContainsFunc(claims, func(other string) bool { return all[claim].mayReplicate(all[other]) }) {
				s.Claims = append(s.Claims, claim)
			}
		}
		if len(s.Claims) > 0 {
			found = append(found, s)
		}
	}
	slices.SortFunc(found, func(a, b Set) int { return cmp.Or(len(b.Claims)-len(a.Claims), cmp.Compare(a.Owner, b.Owner)) })
	covered := sets.New[string]()
	for _, s := range found {
		if !covered.HasAll(s.Claims...) {
			distinct = append(distinct, s)
			covered.Insert(s.Claims...)
		}
	}
	return distinct
}
