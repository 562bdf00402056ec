package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
)

const (
	// lastRelease is the commit with which this build is compared.
	lastRelease = "25cc76f"
	// releaseSystem is that release with SQLite.
	releaseSystem = "release"
)

// measureRelease measures a part with the binary of an earlier release.
func (b *bench) measureRelease(ctx context.Context, part string, into *Report) error {
	earlier, err := b.withRelease(ctx, into.Commit)
	if err != nil {
		return err
	}
	return earlier.measurePart(ctx, strings.TrimPrefix(part, "release-"), into)
}

// withRelease returns a copy that has the binary of an earlier release.
func (b *bench) withRelease(ctx context.Context, commit string) (*bench, error) {
	build := exec.CommandContext(ctx, "scripts/release", commit)
	build.Stderr = os.Stderr
	dir, err := build.Output()
	if err != nil {
		return nil, fmt.Errorf("build release %s: %w", commit, err)
	}
	earlier := b.withSteps(strings.Split(releaseSteps, ",")...)
	earlier.kelp = filepath.Join(strings.TrimSpace(string(dir)), "bin", "kelp")
	return earlier, nil
}

// withSteps returns a copy that leaves out all other steps.
func (b *bench) withSteps(names ...string) *bench {
	fewer := *b
	fewer.steps = slices.DeleteFunc(slices.Clone(b.steps), func(step string) bool { return !slices.Contains(names, step) })
	return &fewer
}

// figuresOf returns the results of a system. They are zero if it was not measured.
func (r Report) figuresOf(system string) Figures {
	for _, f := range r.Figures {
		if f.System == system {
			return f
		}
	}
	return Figures{}
}

// costs returns the figures that are compared between releases.
func (r Report) costs(server, crun Figures) []figure {
	var cluster ClusterFigures
	if r.Cluster != nil {
		cluster = *r.Cluster
	}
	return append([]figure{
		{"idle server: CPU, % of a core", "%.1f", server.Daemons.CPU},
		{"idle server: wake-ups per s", "%.0f", server.Daemons.WakeUps},
		{"idle server: anonymous memory, MB", "%.0f", server.Daemons.Anonymous},
		{"idle server beside busy programs: anonymous memory, MB", "%.0f", server.BesideBusy},
		{"API writes at 20/s: p50, ms", "%.1f", server.WriteP50},
		{"API writes at 20/s: p99, ms", "%.1f", server.WriteP99},
		{"40 idle pods: CPU of all, % of a core", "%.1f", server.WithPods.all().CPU},
		{"40 idle pods: anonymous memory of all, MB", "%.0f", server.WithPods.all().Anonymous},
		{"start of 40 pods: all ready, s", "%.1f", server.FortyPods},
		{"start of 40 pods: CPU time, s", "%.1f", server.FortyPodsCPU},
		{"the same with crun, against the release with runc: all ready, s", "%.1f", crun.FortyPods},
		{"the same with crun, against the release with runc: CPU time, s", "%.1f", crun.FortyPodsCPU},
		{"20 pods: shutdown, s", "%.1f", r.Single.Shutdown},
		{"20 pods: boot to site, s", "%.1f", r.Single.BootToSite},
	}, cluster.figures()...)
}

// releaseTable compares this build with the earlier release, in the rows that were measured.
func (r Report) releaseTable() string {
	release := r.Release.figuresOf(releaseSystem)
	before := r.Release.costs(release, release)
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 1, ' ', 0)
	_, _ = fmt.Fprintf(w, "| against an earlier release\t| kelp\t| %s\t| ratio\t|\n|---\t|---\t|---\t|---\t|\n", r.Release.Commit)
	for i, now := range r.costs(r.figuresOf("kelp-sqlite"), r.Crun) {
		then := before[i].value
		if now.value == 0 && then == 0 {
			continue
		}
		var ratio float64
		if then != 0 {
			ratio = now.value / then
		}
		_, _ = fmt.Fprintf(w, "| %s\t| %s\t| %s\t| %s\t|\n", now.name, formatFigure(now.form, now.value), formatFigure(now.form, then), formatFigure("%.2f", ratio))
	}
	_ = w.Flush()
	return text.String()
}
