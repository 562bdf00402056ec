package issue

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

// group has the issues with one cause.
type group struct{ members []Issue }

// Groups marks the issues with the same cause, which the doctor prints as one.
type Groups struct {
	list  []*group
	byKey map[string]*group
}

// Add adds an issue to the group with a key.
func (g *Groups) Add(key string, f Issue) {
	if g.byKey == nil {
		g.byKey = map[string]*group{}
	}
	if !g.Has(key) {
		g.byKey[key] = new(group)
		g.list = append(g.list, g.byKey[key])
	}
	f.group = g.byKey[key]
	f.group.members = append(f.group.members, f)
}

// Has reports whether an issue was added with a key.
func (g *Groups) Has(key string) bool { return g.byKey[key] != nil }

// HasName reports whether an issue about an object was added with a key.
func (g *Groups) HasName(key string, name objects.Name) bool {
	return g.Has(key) && slices.ContainsFunc(g.byKey[key].members, func(f Issue) bool { return f.About == name })
}

// Issues returns the issues of all groups, the groups with problems first.
func (g *Groups) Issues() (list []Issue) {
	for _, each := range g.list {
		slices.SortStableFunc(each.members, gravestFirst)
	}
	slices.SortStableFunc(g.list, func(a, b *group) int { return gravestFirst(a.members[0], b.members[0]) })
	for _, each := range g.list {
		list = append(list, each.members...)
	}
	return list
}

// Group returns the issues with a text, and for each group only one, with the number and the names of the others.
func Group(issues []Issue) (list []Issue) {
	first := map[*group]int{}
	others := map[int][]Issue{}
	for _, f := range issues {
		i, isKnown := first[f.group]
		switch {
		case f.Text == "":
		case isKnown && f.group != nil:
			others[i] = append(others[i], f)
		default:
			first[f.group] = len(list)
			list = append(list, f)
		}
	}
	for i, rest := range others {
		list[i] = summarize(list[i], rest)
	}
	return list
}

func summarize(f Issue, others []Issue) Issue {
	f.facts = slices.Clone(f.facts)
	f.Text += fmt.Sprintf(", and %d more like this", len(others))
	var names []string
	seen := map[objects.Name]bool{{}: true, f.About: true}
	for _, other := range others {
		f.facts = append(f.facts, other.facts...)
		if !seen[other.About] {
			f.Others = append(f.Others, other.About)
			names = append(names, other.About.String())
		}
		seen[other.About] = true
	}
	if len(names) > 0 {
		f.Details = slices.Concat(f.Details, []string{"also " + FirstNames(names)})
		f.Affected = slices.Concat([]string{f.About.String()}, names)
	}
	return f
}

func gravestFirst(a, b Issue) int {
	order := []Level{Warning, Problem}
	return slices.Index(order, b.Level) - slices.Index(order, a.Level)
}

// FirstNames joins the first names of a list, and counts the others.
func FirstNames(names []string) string {
	const most = 8
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}
