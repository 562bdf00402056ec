package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// maxProblems limits the lines about problems of machines.
const maxProblems = 10

// conditionProblems returns the resources that a node lacks.
func conditionProblems(n *corev1.Node) []string {
	var problems []string
	for _, kind := range []corev1.NodeConditionType{corev1.NodeDiskPressure, corev1.NodeMemoryPressure, corev1.NodePIDPressure} {
		c := nodefacts.Condition(n, kind)
		if c != nil && c.Status == corev1.ConditionTrue {
			problems = append(problems, fmt.Sprintf("%s: %s", kind, c.Message))
		}
	}
	return problems
}

// componentProblems returns the components that are not ready, without those that wait for others.
func componentProblems(components []supervisor.Status) []string {
	var problems, waiting []string
	for _, c := range components {
		text := fmt.Sprintf("%s %s: %s", c.Name, c.State, cmp.Or(message(c), "not ready yet"))
		if c.State == supervisor.Waiting {
			waiting = append(waiting, text)
		} else if !c.OK() {
			problems = append(problems, text)
		}
	}
	if len(problems) == 0 {
		return waiting[:min(1, len(waiting))]
	}
	return problems
}

// addProblems adds problems to a machine. A server without a Node gets a row for them.
func (c *Cluster) addProblems(name string, server bool, problems []string) {
	if len(problems) == 0 {
		return
	}
	if len(c.Nodes) == 0 {
		return // nothing claims that it is ready
	}
	n := c.findOrAdd(name, Node{Name: name, Server: server})
	n.Problems = slices.Concat(problems, n.Problems)
	c.sortNodes()
}

// addReports adds the errors that other machines report, unless they already have a problem.
func (c *Cluster) addReports(reports evidence.MachineProblems) {
	for i := range c.Nodes {
		n := &c.Nodes[i]
		if len(n.Problems) > 0 {
			continue
		}
		for _, p := range reports[n.Name] {
			cause, _, _ := strings.Cut(p.Cause, "\n")
			if p.Severity == health.Error {
				n.Problems = append(n.Problems, string(p.Code)+": "+cause)
			}
		}
	}
}

// printOwnProblems adds a table with the problems of this machine.
func printOwnProblems(t printable.Table, problems []health.Problem, now time.Time) {
	if len(problems) > 0 {
		t.Row()
		t.Row("PROBLEM", "OBJECT", "SINCE", "CAUSE")
	}
	for _, p := range problems {
		cause, _, _ := strings.Cut(p.Cause, "\n")
		t.Row(string(p.Code), p.Object, duration.HumanDuration(now.Sub(p.Since)), cause)
		if p.Remedy != "" {
			t.Row("", "", "", "→ "+p.Remedy)
		}
	}
}

// printProblems adds a row with the first problem of each machine.
func (c Cluster) printProblems(t printable.Table) {
	shown := 0
	for _, n := range c.Nodes {
		if len(n.Problems) == 0 {
			continue
		}
		if shown++; shown > maxProblems {
			t.Row("problem", "more machines have problems: run kelp doctor")
			return
		}
		text := n.Name + ": " + n.Problems[0]
		if more := len(n.Problems) - 1; more > 0 {
			text += fmt.Sprintf(" (and %d more)", more)
		}
		t.Row("problem", text)
	}
}
