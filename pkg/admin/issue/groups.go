package issue

import (
	"fmt"
	"slices"
	"strings"
)

// Groups merges the findings with the same cause.
type Groups struct {
	keys  []string
	byKey map[string][]Issue
}

// Add adds a finding to the group with a key.
func (g *Groups) Add(key string, f Issue) {
	if g.byKey == nil {
		g.byKey = map[string][]Issue{}
	}
	if !g.Has(key) {
		g.keys = append(g.keys, key)
	}
	g.byKey[key] = append(g.byKey[key], f)
}

// Has reports whether a finding was added with a key.
func (g *Groups) Has(key string) bool { return g.byKey[key] != nil }

// HasName reports whether a finding about an object was added with a key.
func (g *Groups) HasName(key, name string) bool {
	return slices.ContainsFunc(g.byKey[key], func(f Issue) bool { return f.Name == name })
}

// Findings returns one finding for each group, the problems first.
func (g *Groups) Findings() (list []Issue) {
	for _, key := range g.keys {
		list = append(list, summarize(g.byKey[key]))
	}
	slices.SortStableFunc(list, gravestFirst)
	return list
}

func gravestFirst(a, b Issue) int {
	order := []Level{Warning, Problem}
	return slices.Index(order, b.Level) - slices.Index(order, a.Level)
}

// summarize returns the gravest finding of a group, with the number and the names of the others.
func summarize(group []Issue) Issue {
	group = slices.SortedStableFunc(slices.Values(group), gravestFirst)
	f := group[0]
	f.facts = slices.Clone(f.facts)
	var names []string
	seen := map[string]bool{"": true, f.Name: true}
	for _, other := range group[1:] {
		f.facts = append(f.facts, other.facts...)
		if !seen[other.Name] {
			names = append(names, other.Name)
		}
		seen[other.Name] = true
	}
	if len(names) > 0 {
		f.Details = slices.Concat(f.Details, []string{"also " + FirstNames(names)})
		f.Affected = slices.Concat([]string{f.Name}, names)
	}
	if others := len(group) - 1; others > 0 {
		f.Text += fmt.Sprintf(", and %d more like this", others)
	}
	return f
}

// FirstNames joins the first names of a list, and counts the others.
func FirstNames(names []string) string {
	const most = 8
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}
