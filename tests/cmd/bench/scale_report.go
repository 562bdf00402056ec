package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/kelp-project/kelp/tests/internal/results"
)

// scale measures a server with different numbers of nodes, and then with those of other objects.
func (b *bench) scale(ctx context.Context, o options, report *Report) error {
	var empty Usage
	for _, text := range strings.FieldsFunc(o.nodes, func(r rune) bool { return r == ',' }) {
		nodes, err := strconv.Atoi(text)
		if err != nil || nodes < 1 {
			return fmt.Errorf("-nodes=%s: want numbers, such as %s", o.nodes, scaleNodes)
		}
		fmt.Fprintf(os.Stderr, "measuring a server with %d nodes\n", nodes)
		f, err := b.measureScale(ctx, nodes, empty)
		if err != nil {
			return fmt.Errorf("measure a server with %d nodes: %w", nodes, err)
		}
		report.Scale, empty = append(report.Scale, f), f.Empty
		if err := report.write(o.output); err != nil {
			return err
		}
	}
	if len(report.Scale) > 0 {
		if err := report.publishScale("make bench-scale", scaleTable(report.Scale), o.nodes == scaleNodes); err != nil {
			return err
		}
	}
	if o.changes <= 0 {
		return nil
	}
	if err := b.changes(ctx, o, report); err != nil {
		return err
	}
	return report.publishScale("make bench-scale NODES= CHANGES=200", changesTable(report.Changes), o.changes == scaleChanges)
}

// publishScale prints a table. If the run had the published sizes, it also writes the table to the section
// of the command.
func (r Report) publishScale(command, table string, publishedSizes bool) error {
	text := r.header() + table
	fmt.Println(text)
	if r.Quick || !publishedSizes {
		return nil
	}
	return results.WriteSection(benchmarksPage, command, text)
}

// scaleRows are the rows of the table for many nodes. The limits are upstream's service level
// objectives.
var scaleRows = []struct {
	name  string
	form  string
	value func(ScaleFigures) float64
}{
	{"pods", "%.0f", func(f ScaleFigures) float64 { return float64(f.Pods) }},
	{"pods started, per s", "%.1f", func(f ScaleFigures) float64 { return f.PodsPerSecond }},
	{"kelp's CPU time for each, ms", "%.0f", func(f ScaleFigures) float64 { return f.PodCPU }},
	{"while pods start: CPU of kelp, % of a core", "%.0f", func(f ScaleFigures) float64 { return f.Burst.Daemon }},
	{"while pods start: CPU of kwok, % of a core", "%.0f", func(f ScaleFigures) float64 { return f.Burst.Kwok }},
	{"while pods start: API requests wait in queues, % of their time", "%.0f", func(f ScaleFigures) float64 { return f.Burst.Queue }},
	{"while pods start: API requests wait for SQLite, % of their time", "%.0f", func(f ScaleFigures) float64 { return f.Burst.Datastore }},
	{"API requests for one object: p99, ms (limit: 1000)", "%.0f", func(f ScaleFigures) float64 { return f.ObjectP99 }},
	{"new LoadBalancer Service to its address, while pods start, s", "%.2f", func(f ScaleFigures) float64 { return f.BusyAddress }},
	{"new LoadBalancer Service to its address, idle, s", "%.2f", func(f ScaleFigures) float64 { return f.IdleAddress }},
	{"steady load: CPU of kelp, % of a core", "%.0f", func(f ScaleFigures) float64 { return f.Steady.Daemon }},
	{"steady load: API requests for one object, p99, ms (limit: 1000)", "%.0f", func(f ScaleFigures) float64 { return f.Steady.ObjectP99 }},
	{"steady load: new LoadBalancer Service to its address, s", "%.2f", func(f ScaleFigures) float64 { return f.Steady.Address }},
	{"idle: anonymous memory, MB", "%.0f", func(f ScaleFigures) float64 { return f.Idle.Anonymous }},
	{"idle: anonymous memory for each node, MB", "%.2f", func(f ScaleFigures) float64 { return f.perNode(f.Idle.Anonymous - f.Empty.Anonymous) }},
	{"idle: CPU, % of a core", "%.1f", func(f ScaleFigures) float64 { return f.Idle.CPU }},
	{"idle: CPU for each node, % of a core", "%.3f", func(f ScaleFigures) float64 { return f.perNode(f.Idle.CPU - f.Empty.CPU) }},
	{"idle: datastore writes per s", "%.0f", func(f ScaleFigures) float64 { return f.DatastoreWrites }},
}

func (f ScaleFigures) perNode(value float64) float64 { return value / float64(f.Nodes) }

// scaleTable returns the results as a Markdown table.
func scaleTable(figures []ScaleFigures) string {
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 1, ' ', 0)
	heads, rule := "| one server, ten pods per node", "|---"
	for _, f := range figures {
		heads += fmt.Sprintf("\t| %d nodes", f.Nodes)
		rule += "\t|---"
	}
	_, _ = fmt.Fprintf(w, "%s\t|\n%s\t|\n", heads, rule)
	for _, row := range scaleRows {
		line := "| " + row.name
		for _, f := range figures {
			line += "\t| " + formatFigure(row.form, row.value(f))
		}
		_, _ = fmt.Fprintf(w, "%s\t|\n", line)
	}
	_ = w.Flush()
	return text.String()
}
