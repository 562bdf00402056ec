package finding

import (
	"fmt"
	"slices"
	"strings"
)

// Groups merges findings that differ only in the object.
type Groups struct {
	keys  []string
	byKey map[string][]Finding
}

// Add adds a finding to the group with a key.
func (g *Groups) Add(key string, f Finding) {
	if g.byKey == nil {
		g.byKey = map[string][]Finding{}
	}
	if !slices.Contains(g.keys, key) {
		g.keys = append(g.keys, key)
	}
	g.byKey[key] = append(g.byKey[key], f)
}

// Has reports whether a finding was added with a key.
func (g *Groups) Has(key string) bool { return g.byKey[key] != nil }

// MaxGroups limits the findings of one subject.
const MaxGroups = 15

// Findings returns the first finding of each group. Problems come first, so that the limit hides warnings.
func (g *Groups) Findings() []Finding {
	var list []Finding
	rank := func(key string) int { return slices.Index([]Level{Warning, Problem}, g.byKey[key][0].Level) }
	slices.SortStableFunc(g.keys, func(a, b string) int { return rank(b) - rank(a) })
	for i, key := range g.keys {
		group := g.byKey[key]
		if i == MaxGroups {
			list = append(list, Finding{Level: group[0].Level, Subject: group[0].Subject, Text: fmt.Sprintf("and %d more kinds of problems", len(g.keys)-i)})
			break
		}
		f := group[0]
		var names []string
		for _, other := range group[1:] {
			f.facts = append(f.facts, other.facts...)
			if other.Name != f.Name && !slices.Contains(names, other.Name) {
				names = append(names, other.Name)
			}
		}
		if len(names) > 0 {
			f.Details = append(f.Details, "also "+FirstNames(names))
		}
		if others := len(group) - 1; others > 0 {
			f.Text += fmt.Sprintf(", and %d more like this", others)
		}
		list = append(list, f)
	}
	return list
}

// FirstNames joins the first names of a list, and counts the others.
func FirstNames(names []string) string {
	const most = 8
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}
