package objects

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// shortNames are kubectl's abbreviations of built-in resources.
var shortNames = map[string]string{
	"cj": "cronjobs", "cm": "configmaps", "crd": "customresourcedefinitions", "deploy": "deployments", "ds": "daemonsets",
	"ep": "endpoints", "hpa": "horizontalpodautoscalers", "ing": "ingresses", "limits": "limitranges", "netpol": "networkpolicies",
	"no": "nodes", "ns": "namespaces", "pc": "priorityclasses", "pdb": "poddisruptionbudgets", "po": "pods", "pv": "persistentvolumes",
	"pvc": "persistentvolumeclaims", "quota": "resourcequotas", "rc": "replicationcontrollers", "rs": "replicasets",
	"sa": "serviceaccounts", "sc": "storageclasses", "sts": "statefulsets", "svc": "services",
}

// Query selects objects. An empty field matches all.
type Query struct{ Kind, Namespace, Name string }

// ParseQuery parses "", KIND or KIND/NAME.
func ParseQuery(text, namespace string) (Query, error) {
	kind, name, both := strings.Cut(text, "/")
	malformed := kind == "" || name == "" || strings.Contains(name, "/")
	if both && malformed {
		return Query{}, fmt.Errorf("invalid object %q: want KIND/NAME, such as secret/db, and --namespace for its namespace", text)
	}
	return Query{strings.ToLower(kind), namespace, name}, nil
}

func (q Query) matchesKey(r Ref) bool {
	inNamespace := q.Namespace == "" || q.Namespace == r.Namespace
	if q.Name == "" {
		return inNamespace
	}
	inScope := inNamespace || r.Namespace == "" // kubectl also ignores the namespace for these
	return inScope && q.Name == r.Name
}

func (q Query) matchesKind(o Object) bool {
	kind, group, qualified := strings.Cut(q.Kind, ".")
	if qualified && group != o.GroupVersionKind().Group {
		return false
	}
	return kind == "" || kind == o.Resource || shortNames[kind] == o.Resource || strings.EqualFold(kind, o.GetKind())
}

// List returns the names of the objects that match, sorted by namespace.
func (s *Snapshot) List(ctx context.Context, q Query) (list []Entry, err error) {
	err = s.each(ctx, q.matchesKey, func(o Object) {
		if q.matchesKind(o) {
			list = append(list, o.Entry())
		}
	})
	slices.SortStableFunc(list, compareEntries)
	return list, err
}

// Find returns the only object that matches a query with a name.
func (s *Snapshot) Find(ctx context.Context, q Query) (Object, error) {
	found, err := s.Select(ctx, q.matchesKey)
	if err != nil {
		return Object{}, err
	}
	found = slices.DeleteFunc(found, func(o Object) bool { return !q.matchesKind(o) })
	if exact := slices.DeleteFunc(slices.Clone(found), func(o Object) bool { return o.Entry().String() != q.Kind+"/"+q.Name }); len(exact) > 0 {
		found = exact // a kind of the core group has no longer name
	}
	switch {
	case len(found) == 0:
		return Object{}, hint.Wrap(fmt.Errorf("the snapshot has no %s", withNamespace(q.Kind+"/"+q.Name, " in namespace ", q.Namespace)), "without KIND/NAME, this command lists its objects")
	case len(found) > 1:
		var choices []string
		for _, o := range found {
			choices = append(choices, withNamespace(o.Entry().String(), " --namespace ", o.Namespace))
		}
		return Object{}, fmt.Errorf("%s/%s is ambiguous; choose one:\n%s", q.Kind, q.Name, strings.Join(choices, "\n"))
	case found[0].Err != nil:
		return Object{}, fmt.Errorf("read %s: %w", found[0].Entry(), found[0].Err)
	}
	return found[0], nil
}

func withNamespace(text, separator, namespace string) string {
	if namespace == "" {
		return text
	}
	return text + separator + namespace
}
