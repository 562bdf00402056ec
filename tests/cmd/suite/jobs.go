package main

import (
	"cmp"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/tests/internal/plan"
)

// groupSize is how many scenarios use one shared server. Starting it takes about as long as two of
// them.
const groupSize = 8

// scenario is a test or subtest that has declared its needs.
type scenario struct {
	plan.Needs
	name string
	part string // a pattern for its subtests, if not all of them run
}

// id names its record. A pass of a part is no pass of the scenario.
func (s scenario) id() string {
	if s.part == "" {
		return s.name
	}
	return s.name + "/" + s.part
}

// pattern returns the argument of -test.run.
func (s scenario) pattern() string {
	var levels []string
	for name := range strings.SplitSeq(s.name, "/") {
		levels = append(levels, "^"+regexp.QuoteMeta(name)+"$")
	}
	if s.part != "" {
		levels = append(levels, s.part)
	}
	return strings.Join(levels, "/")
}

// without returns the scenarios whose test function does not match a pattern. An empty one keeps all.
func without(scenarios []scenario, pattern string) ([]scenario, error) {
	if pattern == "" {
		return scenarios, nil
	}
	skip, err := regexp.Compile(pattern)
	if err != nil {
		return nil, fmt.Errorf("read -skip: %w", err)
	}
	return slices.DeleteFunc(slices.Clone(scenarios), func(s scenario) bool {
		function, _, _ := strings.Cut(s.name, "/")
		return skip.MatchString(function)
	}), nil
}

// job has the scenarios of one process, which runs them one after another.
type job []scenario

// hosts returns how much of plan.MaxHosts the job takes.
func (j job) hosts() int {
	if j[0].Alone {
		return plan.MaxHosts
	}
	return min(max(j[0].Hosts, 1), plan.MaxHosts)
}

func (j job) limit() time.Duration {
	return slices.MaxFunc(j, func(a, b scenario) int { return cmp.Compare(a.Limit, b.Limit) }).Limit
}

func (j job) pattern() string {
	var patterns []string
	for _, s := range j {
		patterns = append(patterns, s.pattern())
	}
	return strings.Join(patterns, "|")
}

// jobsFor groups the scenarios, and returns the largest jobs first: small ones fill the gaps.
func jobsFor(scenarios []scenario) []job {
	var jobs []job
	var shared job
	for _, s := range scenarios {
		if s.Shared {
			shared = append(shared, s)
		} else {
			jobs = append(jobs, job{s})
		}
	}
	jobs = append(slices.Collect(slices.Chunk(shared, groupSize)), jobs...)
	slices.SortStableFunc(jobs, func(a, b job) int { return cmp.Compare(b.hosts(), a.hosts()) })
	return jobs
}

// hostsOfMachine returns how many hosts scenarios may run together. A kelp on the machine itself, as after
// the first command of the README, takes the place of one.
func hostsOfMachine() int {
	running, err := net.Dial("unix", "/run/kelp/kelp.sock")
	if err != nil {
		return plan.MaxHosts
	}
	_ = running.Close()
	return plan.MaxHosts - 1
}

// schedule calls run for each job in a goroutine, as soon as enough of the hosts are free. A job that
// needs more than all of them runs alone. It returns when all have ended.
func schedule(jobs []job, hosts int, run func(job)) {
	waiting := slices.Clone(jobs)
	free := hosts
	ended := make(chan job)
	for len(waiting) > 0 || free < hosts {
		i := slices.IndexFunc(waiting, func(j job) bool { return min(j.hosts(), hosts) <= free })
		if i < 0 {
			done := <-ended
			free += done.hosts()
			continue
		}
		next := waiting[i]
		waiting = slices.Delete(waiting, i, i+1)
		free -= next.hosts()
		go func() {
			run(next)
			ended <- next
		}()
	}
}
