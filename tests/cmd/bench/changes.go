package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// ChangeFigures are the costs of one change of a kind, with few objects and with ten times as many.
type ChangeFigures struct {
	Change string     `json:"change"`
	Few    ChangeCost `json:"few"`
	Many   ChangeCost `json:"many"`
}

// ChangeCost is the CPU time for one change, in milliseconds.
type ChangeCost struct {
	Objects int     `json:"objects"`
	Daemon  float64 `json:"daemonMilliseconds"`
	Pods    float64 `json:"podsMilliseconds,omitempty"`
}

const (
	// scaleChanges is the smaller number of Ingresses of the published results.
	scaleChanges = 200
	// changeInterval is the time between two changes, in which all components are done with the first.
	changeInterval = time.Second
	// withoutHistory turns off the history, which judges the whole cluster once a minute. That pass would
	// fall either into the idle seconds or among the changes, and can cost more than all changes together.
	withoutHistory = "history: {disable: true}\n"
)

// changes measures each kind of change on a new server.
func (b *bench) changes(ctx context.Context, o options, report *Report) error {
	for i, kind := range changeKinds {
		fmt.Fprintf(os.Stderr, "measuring %s\n", kind.name)
		few, f := max(o.changes/kind.fewer, 1), ChangeFigures{Change: kind.name}
		if err := b.on(ctx, hosts.Spec{Name: fmt.Sprint("changes-", i)}, withoutHistory+kind.config, func(m *subject) (err error) {
			// Work that a server does once, in its first minute, must not count as its idle load.
			if err := m.start(ctx, m.settle); err != nil {
				return err
			}
			c := &changer{subject: m, changeKind: kind}
			if f.Few, err = c.measure(ctx, few); err == nil {
				f.Many, err = c.measure(ctx, 10*few)
			}
			return err
		}); err != nil {
			return fmt.Errorf("measure %s: %w", kind.name, err)
		}
		report.Changes = append(report.Changes, f)
		if err := report.write(o.output); err != nil {
			return err
		}
	}
	return nil
}

// changer makes changes of one kind.
type changer struct {
	*subject
	changeKind
	objects, checked int // that were created, and of them those that are known to work
}

// measure creates objects until there are this many, and then measures single changes.
func (c *changer) measure(ctx context.Context, objects int) (cost ChangeCost, err error) {
	for ; c.objects < objects; c.objects++ {
		if err := c.put(ctx, c.subject, c.objects, "first"); err != nil {
			return cost, err
		}
	}
	if err := c.await(ctx); err != nil {
		return cost, err
	}
	if err := pause(ctx, c.settle/2); err != nil {
		return cost, err
	}
	cost.Objects = c.objects
	count := int(c.idle / changeInterval / 2)
	idleDaemon, idlePods, _, err := c.load(ctx, count, func(int) error { return nil })
	if err != nil {
		return cost, err
	}
	daemon, pods, seconds, err := c.load(ctx, count, func(i int) error {
		if c.modifies {
			return c.put(ctx, c.subject, 0, fmt.Sprint(objects, "-", i))
		}
		c.objects++
		return c.put(ctx, c.subject, c.objects-1, "first")
	})
	if err != nil {
		return cost, err
	}
	each := func(percent float64) float64 { return percent / 100 * seconds * 1000 / float64(count) }
	if cost.Daemon = each(daemon - idleDaemon); c.inPods {
		cost.Pods = each(pods - idlePods)
	}
	return cost, c.await(ctx)
}

// await waits until all objects work.
func (c *changer) await(ctx context.Context) error {
	return progress(ctx, "objects work", c.objects, func(ctx context.Context) (int, error) {
		for before := c.checked; c.checked < c.objects; c.checked++ {
			if err := c.works(ctx, c.subject, c.checked); err != nil && c.checked == before {
				return c.checked, err
			} else if err != nil {
				break // progress counts only results without an error
			}
		}
		return c.checked, nil
	})
}

// load calls change once in each changeInterval. It returns the CPU load in percent of a core, and how
// long that took.
func (c *changer) load(ctx context.Context, count int, change func(int) error) (daemon, pods, seconds float64, err error) {
	before, err := c.processes(ctx)
	if err != nil {
		return 0, 0, 0, err
	}
	began := time.Now()
	for i := range count {
		if err := errors.Join(change(i), pause(ctx, changeInterval)); err != nil {
			return 0, 0, 0, err
		}
	}
	after, err := c.processes(ctx)
	seconds = time.Since(began).Seconds()
	ofDaemon, _, ofPods := usage(before, after, seconds)
	return ofDaemon.CPU, ofPods.CPU, seconds, err
}

// changesTable returns the results as a Markdown table.
func changesTable(figures []ChangeFigures) string {
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 1, ' ', 0)
	_, _ = fmt.Fprintln(w, "| CPU time for\t| objects\t| ms\t| objects\t| ms\t| ratio\t|\n|---\t|---\t|---\t|---\t|---\t|---\t|")
	for _, f := range figures {
		line := func(name string, few, many float64) {
			ratio := "–"
			if few > 0 && many > 0 {
				ratio = fmt.Sprintf("%.1f", many/few)
			}
			_, _ = fmt.Fprintf(w, "| %s\t| %d\t| %s\t| %d\t| %s\t| %s\t|\n", name, f.Few.Objects, formatFigure("%.1f", few), f.Many.Objects, formatFigure("%.1f", many), ratio)
		}
		line(f.Change, f.Few.Daemon, f.Many.Daemon)
		if f.Few.Pods != 0 || f.Many.Pods != 0 {
			line(f.Change+", in the gateway pod", f.Few.Pods, f.Many.Pods)
		}
	}
	_ = w.Flush()
	return text.String()
}
