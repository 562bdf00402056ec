package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kelp-project/kelp/tests/internal/plan"
)

func randomScenarios(random *rand.Rand) []scenario {
	kinds := []plan.Needs{{Hosts: 1, Shared: true}, {Hosts: 1, Shared: true}, {Hosts: 1}, {Hosts: 2}, {Hosts: 3}, {Hosts: 4}, {Alone: true}}
	var list []scenario
	for i := range 10 + random.IntN(50) {
		needs := kinds[random.IntN(len(kinds))]
		needs.Limit = time.Duration(1+random.IntN(100)) * time.Second
		list = append(list, scenario{name: fmt.Sprint("Test", i), Needs: needs})
	}
	return list
}

// machine checks what runs at the same time.
type machine struct {
	t     *testing.T
	limit int // of hosts

	mu                 sync.Mutex
	hosts, jobs, alone int
	mostJobs           int
	runs               map[string]int
}

// change starts a job with the sign 1, and ends it with -1.
func (m *machine) change(j job, sign int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.jobs += sign
	m.hosts += sign * j[0].Hosts
	if j[0].Alone {
		m.alone += sign
	}
	m.mostJobs = max(m.mostJobs, m.jobs)
	if m.hosts > m.limit {
		m.t.Errorf("%d hosts run at the same time", m.hosts)
	}
	if m.alone > 0 && m.jobs > 1 {
		m.t.Error("a scenario with three servers does not run alone")
	}
	for _, s := range j {
		if len(j) > 1 && !s.Shared {
			m.t.Errorf("%s has no process of its own", s.name)
		}
		m.runs[s.name] += max(sign, 0)
	}
}

func TestSkipLeavesOutWholeTestFunctions(t *testing.T) {
	all := []scenario{{name: "TestUpgrade"}, {name: "TestStores/etcd"}, {name: "TestUpgradeCluster"}}
	for pattern, want := range map[string][]scenario{"": all, "^()$": all, "^(TestStores|TestUpgrade)$": all[2:]} {
		got, err := without(all, pattern)
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("-skip=%s keeps %v, %v, want %v", pattern, got, err, want)
		}
	}
	if _, err := without(all, "("); err == nil {
		t.Error("an invalid pattern was accepted")
	}
}

func TestEachScenarioRunsOnceWithinTheLimitOfHosts(t *testing.T) {
	for seed := range uint64(50) {
		synctest.Test(t, func(t *testing.T) {
			scenarios := randomScenarios(rand.New(rand.NewPCG(seed, 0)))
			m := &machine{t: t, limit: 4 + int(seed%2), runs: map[string]int{}}
			schedule(jobsFor(scenarios), m.limit, func(j job) {
				m.change(j, 1)
				<-time.After(j.limit()) // on the clock of synctest
				m.change(j, -1)
			})
			for _, s := range scenarios {
				if m.runs[s.name] != 1 {
					t.Errorf("seed %d: %s ran %d times", seed, s.name, m.runs[s.name])
				}
			}
			if m.mostJobs < 2 {
				t.Errorf("seed %d: no scenarios ran at the same time", seed)
			}
		})
	}
}
