package cis

import (
	"fmt"
	"strings"
)

// Render returns the tables of docs/internals/cis-controls.md.
func Render() string {
	var b strings.Builder
	counts := map[Verdict]int{}
	total := 0
	for _, s := range Controls() {
		for _, c := range s.Controls {
			counts[c.Verdict]++
			total++
		}
	}
	fmt.Fprintf(&b, "Of %d controls, %d pass by default, %d need the profile `hardened`,\n%d are not applicable, and %d are manual.\n",
		total, counts[Passes], counts[Hardened], counts[NotApplicable], counts[Manual])
	for _, s := range Controls() {
		fmt.Fprintf(&b, "\n## %s\n\n| control | requirement | kelp | details |\n|---|---|---|---|\n", s.Title)
		for _, c := range s.Controls {
			fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", c.ID, c.Requirement, c.Verdict, c.Details)
		}
	}
	return b.String()
}

// Begin and End are the lines of the page before and after the tables.
const (
	Begin = "<!-- generated from tests/internal/cis: go test ./tests/internal/cis -update -->\n"
	End   = "<!-- end of generated tables -->\n"
)

// Insert replaces the tables in the page.
func Insert(page string) (string, error) {
	before, rest, begins := strings.Cut(page, Begin)
	_, after, ends := strings.Cut(rest, End)
	if !begins || !ends {
		return "", fmt.Errorf("the page has no lines %q and %q", Begin, End)
	}
	return before + Begin + "\n" + Render() + "\n" + End + after, nil
}
