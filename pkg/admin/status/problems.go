package status

import (
	"fmt"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	workloadverdicts "github.com/kelp-project/kelp/pkg/admin/checks/workloads"
	"github.com/kelp-project/kelp/pkg/admin/internal/wording"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// maxProblems limits the lines about problems of machines.
const maxProblems = 10

// addFindings gives each machine the findings of its verdict, and all that it has reported. One without
// a Node gets a row for them.
func (c *Cluster) addFindings(machines observe.Machines) {
	if len(c.Nodes) == 0 {
		return // nothing claims that they are ready
	}
	for _, v := range c.Verdicts {
		for _, f := range v.Issues {
			name := f.Reporter
			isInTable := f.Code == issue.NodeLost || f.Subject == issue.SubjectDatastore
			if v.Category == issue.Machine && !isInTable {
				name = v.Name
			}
			if name != "" {
				m, _ := machines.Named(name)
				c.findOrAdd(name, Node{Name: name, Server: m.Server, Ready: m.Err == "" && len(m.Report.Pending) == 0}).addFinding(f, m.Report)
			}
		}
	}
	c.sortNodes()
}

func (n *Node) addFinding(f issue.Issue, r observe.Report) {
	if f.Alert != "" {
		f.Cause = f.Summary
	}
	if f.Code == health.VolumeRecreated && f.Remedy != "" { // the application lacks its data until somebody acts
		f.Cause += "; " + f.Remedy
	}
	text, _, _ := strings.Cut(f.Cause, "\n")
	if f.Reporter != "" && f.Code != "" {
		sentence := wording.Problem(health.Problem{Code: f.Code, Object: f.Object, Component: f.Component, Cause: text}, n.Name)
		if f.Object != f.Component && !strings.Contains(text, f.Object) {
			text = f.Object + ": " + text
		}
		text = string(f.Code) + ": " + text
		if n.sentences == nil {
			n.sentences = map[string]string{}
		}
		n.sentences[text] = sentence + " [" + string(f.Code) + "]"
	}
	ofComponent := f.Code == health.ComponentFailed || f.Code == health.ComponentNotReady
	repeatsPending := len(r.Pending) > 0 && ofComponent
	switch {
	case repeatsPending:
	case f.Level == issue.Unknown:
		n.Unchecked = append(n.Unchecked, text)
	case f.Level == issue.Warning && f.Code != "":
		n.Warnings = append(n.Warnings, text)
	default:
		n.Problems = append(n.Problems, text)
	}
}

// sentence returns an entry of Problems, Warnings or Unchecked as a line of the status.
func (n Node) sentence(entry string) string {
	if sentence, hasCode := n.sentences[entry]; hasCode {
		return sentence
	}
	if what, _, _ := strings.Cut(entry, ": "); wording.Mentions(what, n.Name) {
		return entry
	}
	return n.Name + ": " + entry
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

// printProblems adds rows with the first problem, the first warning and the first gap of each machine,
// and with the first problem of each part of the cluster, such as its DNS.
func (c Cluster) printProblems(t printable.Table) {
	var rows [][]string
	add := func(level issue.Level, of func(Node) []string) {
		for _, n := range c.Nodes {
			texts := of(n)
			if len(texts) == 0 {
				continue
			}
			text := n.sentence(texts[0])
			if more := len(texts) - 1; more > 0 {
				text += fmt.Sprintf(" (and %d more)", more)
			}
			rows = append(rows, []string{string(level), text})
		}
	}
	add(issue.Problem, func(n Node) []string { return n.Problems })
	for _, v := range c.Verdicts {
		if v.Kind == issue.KindCheck {
			rows = append(rows, []string{string(issue.Warning), v.Issues[0].Summary})
		}
	}
	for _, v := range c.Verdicts.Of(issue.Workload) { // kelp itself holds these, so it says why
		if len(v.Issues) > 0 && strings.Contains(v.Issues[0].Summary, workloadverdicts.WaitsForWriter) {
			rows = append(rows, []string{string(issue.Warning), v.Issues[0].Summary})
		}
	}
	add(issue.Warning, func(n Node) []string { return n.Warnings })
	add(issue.Unknown, func(n Node) []string { return n.Unchecked })
	for _, row := range rows[:min(len(rows), maxProblems)] {
		t.Row(row...)
	}
	if len(rows) > maxProblems {
		t.Row("", "and more: run kelp doctor")
	}
}
