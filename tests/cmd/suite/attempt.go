package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/tests/internal/plan"
)

// outcome is the end of one run of a scenario.
type outcome struct {
	scenario scenario
	status   status
	took     time.Duration
	output   string
}

// attempt follows the events of a job's process.
type attempt struct {
	waiting job
	report  func(outcome)
	logs    string
	// current is the scenario that started last. Its outcome is reported when the next one starts or the
	// process ends, because the process can still fail after it.
	current *outcome
	started time.Time
	output  strings.Builder
}

func (a *attempt) see(e event) {
	i := slices.IndexFunc(a.waiting, func(s scenario) bool { return s.name == e.Test })
	if e.Action == "run" && i >= 0 {
		a.begin(i)
	}
	a.output.WriteString(e.Output)
	if a.current == nil {
		return
	}
	_ = appendToFile(outputFile(a.logs, a.current.scenario), e.Output) // the outcome replaces the file
	if e.Test != a.current.scenario.name {
		return
	}
	switch e.Action {
	case "pass":
		a.current.status = passed
	case "skip":
		a.current.status = skipped
	}
}

// begin reports the current scenario, and makes a waiting one the current one.
func (a *attempt) begin(i int) {
	if a.current != nil {
		a.finish()
	}
	a.current = &outcome{scenario: a.waiting[i], status: failed}
	a.waiting = slices.Delete(a.waiting, i, i+1)
	a.started = time.Now()
}

func (a *attempt) finish() {
	a.current.took = time.Since(a.started)
	a.current.output = a.output.String()
	a.output.Reset()
	a.report(*a.current)
}

// runJob runs the scenarios of a job, and reports the outcome of each. If one ends the process, such
// as at the time limit, the others get a new one. It reports nothing more when ctx is done.
func (b binary) runJob(ctx context.Context, j job, logs string, report func(outcome)) {
	for len(j) > 0 && ctx.Err() == nil {
		anyFailed := false
		a := &attempt{waiting: slices.Clone(j), logs: logs, report: func(o outcome) {
			anyFailed = anyFailed || o.status == failed
			report(o)
		}}
		err := b.exec(ctx, j.pattern(), j.limit(), plan.LogsVariable+"="+logs, a.see)
		if ctx.Err() != nil {
			return
		}
		if a.current == nil {
			a.begin(0)
			fmt.Fprintln(&a.output, "the process ended before the scenario began")
		}
		if err != nil && !anyFailed {
			a.current.status = failed
			fmt.Fprintln(&a.output, "process:", err)
		}
		a.finish()
		j = a.waiting
	}
}
