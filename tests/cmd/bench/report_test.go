package main

import (
	"strings"
	"testing"
)

func TestMissingFigureIsNotShownAsZero(t *testing.T) {
	t.Parallel()
	tables := scaleTable([]ScaleFigures{{Nodes: 1}}) + new(OutageFigures).table()
	if strings.Contains(tables, "| 0") || strings.Contains(tables, "NaN") || strings.Count(tables, "| not measured") != 30 {
		t.Errorf("the tables without figures are\n%s", tables)
	}
}

func TestUsageIgnoresCPUTimeOfNewProcesses(t *testing.T) {
	t.Parallel()
	before := map[string]process{"1": {group: "daemons", ticks: 100}, "2": {group: "pods", ticks: 7}}
	after := map[string]process{
		"1": {group: "daemons", ticks: 220, anon: 10}, "2": {group: "pods", ticks: 7, anon: 1}, "3": {group: "pods", ticks: 1000, anon: 2},
	}
	daemons, shims, pods := usage(before, after, 60)
	if daemons != (Usage{Processes: 1, Anonymous: 10, CPU: 2}) || shims != (Usage{}) || pods != (Usage{Processes: 2, Anonymous: 3}) {
		t.Errorf("daemons %+v, shims %+v, pods %+v", daemons, shims, pods)
	}
}
