package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
)

// part is a measurement that can run alone. It prints its table, and writes it into the documentation.
type part struct {
	name    string
	measure func(*bench, context.Context, *Report) error
}

var parts = []part{
	{"outages", (*bench).outages},
	{"outages-precise", func(b *bench, ctx context.Context, _ *Report) error { return b.preciseOutages(ctx) }},
	{"standby", (*bench).standby},
	{"backups", (*bench).backups},
	{"history", (*bench).history},
	{"history-file", func(_ *bench, ctx context.Context, r *Report) error { return historyFile(ctx, r) }},
	{"judge", (*bench).judge},
	{"target-reboot", (*bench).targetReboot},
	{"target-idle", (*bench).targetIdle},
	{"target-daily", (*bench).targetDaily},
	{"target-backup", (*bench).targetBackup},
}

// selectParts returns the parts in a list of names, or all parts for an empty list. The name targets
// stands for the parts of that table.
func selectParts(only string) ([]part, error) {
	if only == "" {
		return parts, nil
	}
	var chosen []part
	for name := range strings.SplitSeq(only, ",") {
		before := len(chosen)
		for _, p := range parts {
			if p.name == name || name == "targets" && strings.HasPrefix(p.name, "target-") {
				chosen = append(chosen, p)
			}
		}
		if len(chosen) == before {
			return nil, fmt.Errorf("unknown part %q: use some of targets,%s", name, namesOf(parts))
		}
	}
	return chosen, nil
}

func namesOf(list []part) string {
	var names []string
	for _, p := range list {
		names = append(names, p.name)
	}
	return strings.Join(names, ",")
}

// measureParts saves the report after each part, so that a run can continue after a failure.
func (b *bench) measureParts(ctx context.Context, chosen []part, report *Report, output string) error {
	for _, p := range chosen {
		if slices.Contains(report.Finished, p.name) {
			continue
		}
		fmt.Fprintf(os.Stderr, "measuring %s\n", p.name)
		if err := p.measure(b, ctx, report); err != nil {
			return fmt.Errorf("measure %s: %w", p.name, err)
		}
		report.Finished = append(report.Finished, p.name)
		if err := report.write(output); err != nil {
			return err
		}
	}
	return nil
}
