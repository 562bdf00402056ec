package main

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
)

// shownReasons is how many reasons are printed for one test.
const shownReasons = 2

// choice has the tests for a set of changes.
type choice struct {
	units     picks // directories of packages
	scenarios picks // test functions
	main      picks // the packages and files for which the main scenarios run
	later     picks // commands for affected tests that do not run, each with the test in a comment
}

// pick is something that was chosen.
type pick struct {
	name    string
	reasons []string
}

// picks are sorted by name.
type picks []pick

func (p *picks) add(name, reason string) {
	i, found := slices.BinarySearchFunc(*p, name, func(one pick, name string) int { return strings.Compare(one.name, name) })
	if !found {
		*p = slices.Insert(*p, i, pick{name: name})
	}
	one := &(*p)[i]
	if !slices.Contains(one.reasons, reason) {
		one.reasons = append(one.reasons, reason)
	}
}

func (p picks) names() []string {
	var names []string
	for _, one := range p {
		names = append(names, one.name)
	}
	return names
}

func (c choice) print(out io.Writer) {
	c.units.print(out, "unit tests")
	c.scenarios.print(out, "scenarios")
	c.main.print(out, "the main scenarios, because of")
	if len(c.scenarios) == 0 && len(c.main) == 0 {
		fmt.Fprintln(out, "\nscenarios: none")
	}
	c.later.print(out, "affected, but not run")
	fmt.Fprintln(out)
}

func (p picks) print(out io.Writer, title string) {
	if len(p) == 0 {
		return
	}
	fmt.Fprintf(out, "\n%s:\n", title)
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	for _, one := range p {
		reasons := one.reasons
		if more := len(reasons) - shownReasons; more > 0 {
			reasons = append(slices.Clone(reasons[:shownReasons]), fmt.Sprintf("and %d more", more))
		}
		fmt.Fprintf(table, "  %s\t%s\n", printable(one.name), strings.Join(reasons, "; "))
	}
	_ = table.Flush() // the tests run even if nobody reads this
}

// printable quotes a name that has control characters or quotes.
func printable(name string) string {
	if quoted := strconv.Quote(name); quoted != `"`+name+`"` {
		return quoted
	}
	return name
}
