package main

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"text/tabwriter"
)

// Report contains the results of one run.
type Report struct {
	Machine string    `json:"machine"`
	When    string    `json:"when"`
	Quick   bool      `json:"quick,omitempty"`
	Figures []Figures `json:"figures"`
	// Steps are those of each system in Figures.
	Steps string `json:"steps,omitempty"`
	// Finished lists the parts that a resumed run skips.
	Finished []string `json:"finished,omitempty"`
	// Crun has the start of pods with crun.
	Crun Figures `json:"crun,omitzero"`
	// Release has the results of an earlier release, and there Commit names it.
	Release *Report `json:"release,omitempty"`
	Commit  string  `json:"commit,omitempty"`
	// Targets has alternating runs of this build and that release.
	Targets []Runs `json:"targets,omitempty"`
	// Single has the results for the disk and the reboot of a single node.
	Single SingleFigures `json:"single,omitzero"`
	// Outages has what visitors saw of faults, or is nil.
	Outages *OutageFigures `json:"outages,omitempty"`
	// Standby has the results for standby copies, or is nil.
	Standby *StandbyFigures `json:"standby,omitempty"`
	// History and Months have the costs of the history, or are nil.
	History *HistoryFigures `json:"history,omitempty"`
	Months  []MonthFigures  `json:"months,omitempty"`
	// Cluster has the results for three servers and an agent, or is nil.
	Cluster *ClusterFigures `json:"cluster,omitempty"`
	// Floating has the results for floating addresses, or is nil.
	Floating *FloatingFigures `json:"floating,omitempty"`
	// Scale has the results for one server with many nodes.
	Scale []ScaleFigures `json:"scale,omitempty"`
	// Changes has the costs of single changes among many objects.
	Changes []ChangeFigures `json:"changes,omitempty"`
}

// row is a row of the table.
type row struct {
	name  string
	value func(Figures) float64
	form  string
	ratio bool // whether to print the ratio to the separate processes
}

var rows = []row{
	{"start: API ready, s", func(f Figures) float64 { return f.APIReady }, "%.2f", true},
	{"start: node Ready, s", func(f Figures) float64 { return f.NodeReady }, "%.2f", true},
	{"start: first pod Running, s", func(f Figures) float64 { return f.FirstPod }, "%.2f", true},
	{"start: packaged components Ready, s", func(f Figures) float64 { return f.PackagedReady }, "%.2f", false},
	{"start: processes that failed and were restarted", func(f Figures) float64 { return float64(f.Failures) }, "%.0f", false},
	{"restart with 40 pods: Ready, s", func(f Figures) float64 { return f.RestartReady }, "%.2f", true},
	{"first minute: peak of anonymous memory, daemons, MB", func(f Figures) float64 { return f.Peak }, "%.0f", true},
	{"idle: anonymous memory, daemons, MB", func(f Figures) float64 { return f.Daemons.Anonymous }, "%.0f", true},
	{"idle: anonymous memory, with shims and pods, MB", func(f Figures) float64 {
		return f.Daemons.Anonymous + f.Shims.Anonymous + f.Pods.Anonymous
	}, "%.0f", true},
	{"idle: PSS, daemons, MB", func(f Figures) float64 { return f.Daemons.PSS }, "%.0f", true},
	{"idle: PSS, with shims and pods, MB", func(f Figures) float64 { return f.Daemons.PSS + f.Shims.PSS + f.Pods.PSS }, "%.0f", true},
	{"idle: CPU, daemons, % of a core", func(f Figures) float64 { return f.Daemons.CPU }, "%.1f", true},
	{"idle: CPU, with shims and pods, % of a core", func(f Figures) float64 { return f.Daemons.CPU + f.Shims.CPU + f.Pods.CPU }, "%.1f", true},
	{"idle: wake-ups per s, daemons", func(f Figures) float64 { return f.Daemons.WakeUps }, "%.0f", true},
	{"idle: datastore writes per s", func(f Figures) float64 { return f.DatastoreWrites }, "%.2f", true},
	{"40 pods: apply to all ready, s", func(f Figures) float64 { return f.FortyPods }, "%.2f", true},
	{"40 pods: CPU time of their start, s", func(f Figures) float64 { return f.FortyPodsCPU }, "%.1f", true},
	{"40 idle pods: CPU of all, % of a core", func(f Figures) float64 { return f.WithPods.all().CPU }, "%.1f", true},
	{"40 idle pods: anonymous memory of all, MB", func(f Figures) float64 { return f.WithPods.all().Anonymous }, "%.0f", true},
	{"API writes at 20/s: p50, ms", func(f Figures) float64 { return f.WriteP50 }, "%.1f", true},
	{"API writes at 20/s: p99, ms", func(f Figures) float64 { return f.WriteP99 }, "%.1f", true},
	{"Ingress: created to first response, s", func(f Figures) float64 { return f.Gateway.FirstResponse }, "%.2f", false},
	{"gateway, idle: PSS of the pod, MB", func(f Figures) float64 { return f.Gateway.Memory }, "%.0f", false},
	{"gateway: requests per s", func(f Figures) float64 { return f.Gateway.Throughput }, "%.0f", false},
	{"nginx with the same route: requests per s", func(f Figures) float64 { return f.Gateway.Nginx }, "%.0f", false},
	{"gateway: p99, ms", func(f Figures) float64 { return f.Gateway.P99 }, "%.2f", false},
	{"nginx with the same route: p99, ms", func(f Figures) float64 { return f.Gateway.NginxP99 }, "%.2f", false},
	{"100 MB in the datastore: a snapshot, s", func(f Figures) float64 { return f.Snapshot }, "%.2f", false},
	{"100 MB in the datastore: API writes p99, ms", func(f Figures) float64 { return f.FilledP99 }, "%.1f", false},
	{"100 MB in the datastore: API writes p99 while snapshots are taken, ms", func(f Figures) float64 { return f.SnapshotP99 }, "%.1f", false},
}

// Table returns the report as a Markdown table. If the separate processes were measured, too, each
// result of kelp is followed by its ratio to theirs.
func (r Report) Table() string {
	text := r.header()
	if len(r.Figures) > 0 {
		text += r.table(slices.Concat(rows, volumeRows))
	}
	if r.Release != nil && slices.ContainsFunc(r.Finished, isReleasePart) {
		text += "\n" + r.releaseTable()
	}
	if r.Release != nil && len(r.Targets) > 0 {
		text += "\n" + r.targetsTable()
	}
	if r.Single != (SingleFigures{}) {
		text += "\n" + r.Single.table()
	}
	if r.Floating != nil {
		text += "\n" + r.Floating.table()
	}
	if len(r.Scale) > 0 {
		text += scaleTable(r.Scale)
	}
	if len(r.Changes) > 0 {
		text += "\n" + changesTable(r.Changes)
	}
	return text
}

func (r Report) header() string { return fmt.Sprintf("%s, %s\n\n", r.Machine, r.When) }

func (r Report) table(rows []row) string {
	var base *Figures
	for i := range r.Figures {
		if r.Figures[i].System == "separate" {
			base = &r.Figures[i]
		}
	}
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 1, ' ', 0)
	heads, rule := "|", "|---"
	for _, f := range r.Figures {
		heads += "\t| " + f.System
		rule += "\t|---"
	}
	_, _ = fmt.Fprintf(w, "%s\t|\n%s\t|\n", heads, rule)
	for _, row := range rows {
		line := "| " + row.name
		for _, f := range r.Figures {
			line += "\t| " + row.cell(f, base)
		}
		_, _ = fmt.Fprintf(w, "%s\t|\n", line)
	}
	_ = w.Flush()
	return text.String()
}

// figures returns the rows for a cluster.
func (c ClusterFigures) figures() []figure {
	var median, longest float64
	if n := len(c.Failovers); n > 0 {
		median, longest = c.Failovers[n/2], c.Failovers[n-1]
	}
	return []figure{
		{"second server, with the migration from SQLite to etcd: Ready, s", "%.2f", c.SecondServer},
		{"third server: Ready, s", "%.2f", c.ThirdServer},
		{"agent: Ready, s", "%.2f", c.Agent},
		{"leader killed: writes through the agent pause, p50, s", "%.2f", median},
		{"leader killed: writes through the agent pause, max, s", "%.2f", longest},
		{"agent, idle: PSS, MB", "%.0f", c.AgentUsage.PSS},
		{"agent, idle: anonymous memory, MB", "%.0f", c.AgentUsage.Anonymous},
		{"agent, idle: CPU, % of a core", "%.1f", c.AgentUsage.CPU},
		{"agent, idle: wake-ups per s", "%.0f", c.AgentUsage.WakeUps},
		{"three idle servers together: CPU, % of a core", "%.1f", c.Servers.CPU},
		{"three idle servers together: wake-ups per s", "%.0f", c.Servers.WakeUps},
		{"three idle servers together: anonymous memory, MB", "%.0f", c.Servers.Anonymous},
		{"three servers, API writes at 20/s: p50, ms", "%.1f", c.WriteP50},
		{"three servers, API writes at 20/s: p99, ms", "%.1f", c.WriteP99},
		{"four nodes, start of 40 pods: CPU time, s", "%.1f", c.FortyPodsCPU},
		{"three servers with 30 idle pods: CPU of all, % of a core", "%.1f", c.ServersWithPods.CPU},
		{"three servers with 30 idle pods: anonymous memory of all, MB", "%.0f", c.ServersWithPods.Anonymous},
		{"agent with 10 idle pods: CPU of all, % of a core", "%.1f", c.AgentWithPods.CPU},
		{"agent with 10 idle pods: anonymous memory of all, MB", "%.0f", c.AgentWithPods.Anonymous},
	}
}

// figure is a row of a table with one column.
type figure struct {
	name, form string
	value      float64
}

// column returns figures of kelp as a Markdown table.
func column(title string, figures []figure) string {
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 1, ' ', 0)
	_, _ = fmt.Fprintf(w, "| %s\t| kelp\t|\n|---\t|---\t|\n", title)
	for _, f := range figures {
		_, _ = fmt.Fprintf(w, "| %s\t| %s\t|\n", f.name, formatFigure(f.form, f.value))
	}
	_ = w.Flush()
	return text.String()
}

func (r row) cell(f Figures, base *Figures) string {
	value := r.value(f)
	cell := formatFigure(r.form, value)
	if r.ratio && value != 0 && base != nil && f.System != base.System && r.value(*base) > 0 {
		cell += fmt.Sprintf(" (%.2f)", value/r.value(*base))
	}
	return cell
}

// formatFigure returns a dash for 0, which is the value of a figure that was not measured, and for
// the ratio of two such figures.
func formatFigure(form string, value float64) string {
	if value == 0 || math.IsNaN(value) {
		return "–"
	}
	return fmt.Sprintf(form, value)
}
