package outage

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
)

const (
	// maxMachines limits the findings about outages, and those about possible ones.
	maxMachines = 5
	// noticeTime is about how long Kubernetes needs to notice a silent node.
	noticeTime = time.Minute
)

// Check says what happens to the pods of machines that are down, and what the loss of each
// other one would take down.
func Check(e observe.Evidence) []issue.Issue {
	var list []issue.Issue
	if e.Failover.Err != nil {
		list = append(list, issue.NewUnknown(issue.SubjectFailover, "the volumes that depend on each machine were not checked: "+e.Failover.Err.Error()))
	}
	if e.Failover.Pods == nil {
		return list
	}
	f := fleetOf(e)
	list = append(list, firstMachines(checkOutages(e, f), "are down or out of service")...)
	if e.Cluster.Errs["pods"] != "" || e.Cluster.Errs["replicasets"] != "" {
		return append(list, issue.NewUnknown(issue.SubjectFailover, "single points of failure were not checked: the list of workloads is incomplete"))
	}
	return append(list, checkRisks(e, f)...)
}

// firstMachines returns the first findings. The others become the effects of one, which JSON has in full.
func firstMachines(list []issue.Issue, predicate string) []issue.Issue {
	if len(list) <= maxMachines+1 {
		return list
	}
	rest := list[maxMachines:]
	text := fmt.Sprintf("%d more machines %s", len(rest), predicate)
	return append(list[:maxMachines:maxMachines], issue.Issue{Level: rest[0].Level, Subject: issue.SubjectFailover, Text: text, Effects: rest, Next: []string{"kelp doctor -o json"}})
}

// namesByFate groups the names of pods, workloads or volumes by what happens to them.
type namesByFate map[string][]string

func (g namesByFate) add(fate, name string) { g[fate] = append(g[fate], name) }

func (g namesByFate) lines() (lines []string) {
	for _, fate := range slices.Sorted(maps.Keys(g)) {
		lines = append(lines, fate+": "+issue.FirstNames(slices.Compact(slices.Sorted(slices.Values(g[fate])))))
	}
	return lines
}

// backupAges describes the newest copies of a node's volumes, the oldest first.
func backupAges(e observe.Evidence, node string) []string {
	list := slices.SortedFunc(slices.Values(e.Failover.Volumes[node]), func(a, b planning.Rescue) int {
		return cmp.Or(a.Copy.Time.Compare(b.Copy.Time), cmp.Compare(a.Name(), b.Name()))
	})
	var saved []string
	unsaved := namesByFate{}
	for _, r := range list {
		if r.Pair.ID != "" && r.Copy.Kind != copies.Standby {
			unsaved.add("volumes whose standby is "+r.Pair.Standby, r.Name())
		}
		if r.Err != nil {
			unsaved.add("volumes with no known backup outside this machine", r.Name())
			continue
		}
		source := "backup"
		if r.Copy.Kind != copies.Backup {
			source = "copy on " + r.Copy.Node
		}
		saved = append(saved, fmt.Sprintf("%s (%s %s old)", r.Name(), source, duration.HumanDuration(max(e.Now.Sub(r.Copy.Time), 0))))
	}
	if len(saved) == 0 {
		return unsaved.lines()
	}
	return append(unsaved.lines(), "volumes: "+issue.FirstNames(saved))
}
