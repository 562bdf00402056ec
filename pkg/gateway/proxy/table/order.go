package table

import (
	"cmp"
	"slices"
)

// order sorts the matches of a host. Those of rules with a priority then exchange their places, so that
// the rules of other routes keep theirs.
func order(matches []Match) {
	slices.SortStableFunc(matches, compare)
	ranked := slices.DeleteFunc(slices.Clone(matches), func(m Match) bool { return m.priority() == 0 })
	slices.SortStableFunc(ranked, func(a, b Match) int { return cmp.Compare(b.priority(), a.priority()) })
	for i := range matches {
		if matches[i].priority() != 0 {
			matches[i], ranked = ranked[0], ranked[1:]
		}
	}
}

func (m *Match) priority() int64 { return m.Route.Rules[m.rule].Priority }

// compare orders matches of a host by their priority: exact paths, longest path, regular expressions
// before prefixes of this length, method, number of headers, number of query parameters, oldest
// route, its namespace and name, first rule.
func compare(a, b Match) int {
	return cmp.Or(
		first(a.exact, b.exact),
		cmp.Compare(b.length, a.length),
		first(a.path != nil, b.path != nil),
		first(a.method != "", b.method != ""),
		cmp.Compare(len(b.headers), len(a.headers)),
		cmp.Compare(len(b.query), len(a.query)),
		a.Route.Created.Compare(b.Route.Created),
		cmp.Compare(a.Route.Namespace, b.Route.Namespace),
		cmp.Compare(a.Route.Name, b.Route.Name),
		cmp.Compare(a.rule, b.rule),
	)
}

func first(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}
