package status

import (
	"io"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/checks/nodes"
	workloadchecks "github.com/kelp-project/kelp/pkg/admin/checks/workloads"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// Partial is the status for a user who may not run kelp status on a server.
type Partial struct {
	Workloads *issue.Tally `json:"workloads,omitempty"`
	Unchecked []string     `json:"unchecked"`
	Cluster   Cluster      `json:"cluster"` // has only nodes
}

// PartialOf summarizes the objects that a user can read.
func PartialOf(v observe.Visible) Partial {
	p := Partial{Unchecked: v.Unchecked(), Cluster: Cluster{Problem: "this shows only the objects that your kubeconfig may list"}}
	p.Cluster.add(v.Cluster, nil)
	e := v.Indexed()
	if !e.Lacks(workloadchecks.Needs...) {
		p.Workloads = new(issue.Judge(workloadchecks.Check(e)).Tally(issue.Workload))
	}
	p.Cluster.Verdicts = issue.Judge(nodes.Check(e))
	p.Cluster.addFindings(observe.Machines{})
	return p
}

// Print writes the summary and the nodes as tables.
func (p Partial) Print(w io.Writer, now time.Time) error {
	t := printable.NewTable(w)
	if p.Workloads != nil {
		t.Row("workloads", tallyLine(*p.Workloads, "ready", "kelp doctor"))
	}
	for _, text := range p.Unchecked {
		t.Row("unknown", text)
	}
	t.Row()
	if err := t.Flush(); err != nil {
		return err
	}
	return p.Cluster.Print(w, now)
}
