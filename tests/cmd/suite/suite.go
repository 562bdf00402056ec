package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
)

// suite is one run of the scenarios of a step.
type suite struct {
	tests          binary
	records        records
	logs           string
	commit         string
	resume, repeat bool
	out            io.Writer

	mu       sync.Mutex
	failures []scenario
	problems []error // of writing records and logs
}

// run returns an error unless each scenario has passed, in this run or in the one that it resumes.
func (s *suite) run(ctx context.Context, scenarios []scenario) error {
	pending, err := s.pending(scenarios)
	if err != nil {
		return err
	}
	fmt.Fprintf(s.out, "running %d of %d scenarios\n", len(pending), len(scenarios))
	schedule(jobsFor(pending), hostsOfMachine(), func(j job) { s.tests.runJob(ctx, j, s.logs, s.recordFirst) })
	if s.repeat {
		for _, again := range s.failures {
			fmt.Fprintln(s.out, "repeating", again.id())
			s.tests.runJob(ctx, job{again}, s.repeatLogs(), s.recordRepeat)
		}
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return errors.Join(append(s.problems, s.summarize(scenarios))...)
}

func (s *suite) repeatLogs() string { return filepath.Join(s.logs, "repeated") }

// pending returns the scenarios to run, and deletes their earlier results. So a run that resumes this
// one does not find them.
func (s *suite) pending(scenarios []scenario) ([]scenario, error) {
	var list []scenario
	for _, one := range scenarios {
		if s.resume && s.records.read(one.id()).Status != failed {
			continue
		}
		list = append(list, one)
		err := errors.Join(s.records.forget(one.id()),
			os.RemoveAll(filepath.Join(s.logs, one.name)), os.RemoveAll(filepath.Join(s.repeatLogs(), one.name)))
		if err != nil {
			return nil, err
		}
	}
	return list, nil
}

func (s *suite) recordFirst(o outcome) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if o.status == failed {
		s.failures = append(s.failures, o.scenario)
	}
	s.record(o, s.logs)
}

func (s *suite) recordRepeat(o outcome) {
	switch o.status {
	case passed:
		o.status = flaky
	case skipped:
		o.status = failed
	}
	s.record(o, s.repeatLogs())
}

// record stores and prints an outcome. Its output goes to a file below logs.
func (s *suite) record(o outcome, logs string) {
	result := record{Scenario: o.scenario.id(), Status: o.status, Commit: s.commit, Seconds: int(o.took.Seconds())}
	if o.status == failed || o.status == flaky {
		result.Logs = filepath.Join(s.logs, o.scenario.name)
	}
	if o.status == failed || o.status == skipped {
		fmt.Fprint(s.out, o.output)
	}
	fmt.Fprintln(s.out, result)
	s.problems = append(s.problems, writeFile(outputFile(logs, o.scenario), o.output), s.records.write(result))
}

func outputFile(logs string, of scenario) string { return filepath.Join(logs, of.name, "output") }

// summarize prints the scenarios that need attention, and the counts.
func (s *suite) summarize(scenarios []scenario) error {
	var results []record
	count := map[status]int{}
	fmt.Fprintln(s.out)
	for _, one := range scenarios {
		result := s.records.read(one.id())
		results = append(results, result)
		count[result.Status]++
		if result.Status != passed {
			fmt.Fprintln(s.out, result)
		}
	}
	fmt.Fprintf(s.out, "scenarios: %d passed, %d failed, %d skipped\n", count[passed]+count[flaky], count[failed], count[skipped])
	if err := s.records.writeFlaky(results); err != nil {
		return err
	}
	if count[failed] > 0 {
		return fmt.Errorf("%d of %d scenarios failed: RESUME=1 runs only those", count[failed], len(scenarios))
	}
	return nil
}
