package table

import "cmp"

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
