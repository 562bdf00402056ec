package status

import (
	"slices"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/health"
)

// ownProblems returns this machine with only those findings for which PrintMachine has a row.
func (c Cluster) ownProblems(name string, listed []health.Problem) Node {
	own := Node{Name: name}
	for _, v := range c.Verdicts {
		for _, f := range v.Issues {
			isSame := func(p health.Problem) bool { return p.Code == f.Code && p.Object == f.Object }
			if f.Reporter == name && slices.ContainsFunc(listed, isSame) {
				own.addFinding(f, observe.Report{})
			}
		}
	}
	return own
}

// withoutOwnProblems returns the summary without the problems that the screen has further down.
func (c Cluster) withoutOwnProblems() Cluster {
	c.Nodes = slices.Clone(c.Nodes)
	for i := range c.Nodes {
		n := &c.Nodes[i]
		if n.Name == c.own.Name {
			n.Problems = without(n.Problems, c.own.Problems)
			n.Warnings = without(n.Warnings, c.own.Warnings)
			n.Unchecked = without(n.Unchecked, c.own.Unchecked)
		}
	}
	return c
}

func without(texts, omitted []string) []string {
	return slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return slices.Contains(omitted, text) })
}
