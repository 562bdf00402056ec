package refusals

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/checks/workloads"
	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

const (
	// minRepeats is how often a working client must be refused. Many programs try once what they may do.
	minRepeats = 3
	// maxNamed limits the requests or targets that one finding names.
	maxNamed = 3
)

// Check returns the notes about refusals.
func Check(e observe.Evidence) []issue.Issue {
	if e.Lacks("pods", "namespaces") {
		return nil
	}
	list := slices.Concat(checkDenials(e), checkRejections(e))
	for _, node := range slices.Sorted(maps.Keys(e.Refusals.Errs)) {
		text := fmt.Sprintf("the connections that NetworkPolicies reject were not checked on node %s: %s", node, e.Refusals.Errs[node])
		f := issue.NewUnknown(issue.SubjectNetwork, text)
		f.Next = []string{suggest.On(node, "kelp status")}
		list = append(list, f)
	}
	return list
}

// attempts counts what one client has tried, by a description of the request or the target.
type attempts struct {
	counts map[string]int
	// failing has the descriptions for which a pod that is not ready was refused.
	failing map[string]bool
	// facts are what each description says about the pods that were refused.
	facts map[string][]issue.Fact
}

// add counts the attempts of a client. The client is nil if it is no pod. A refusal is the cause of a failure
// only if the client is known to need what it was refused.
func (a *attempts) add(what string, count int, client *corev1.Pod, isNeeded bool) {
	if a.counts == nil {
		*a = attempts{counts: map[string]int{}, failing: map[string]bool{}, facts: map[string][]issue.Fact{}}
	}
	a.counts[what] += count
	if client == nil {
		return
	}
	fact := workloads.RefusedOther(client)
	if isNeeded {
		fact = workloads.Refused(client)
	}
	if !slices.Contains(a.facts[what], fact) {
		a.facts[what] = append(a.facts[what], fact)
	}
	if !podutil.IsPodReady(client) && client.Status.Phase != corev1.PodSucceeded {
		a.failing[what] = true
	}
}

// notable returns the descriptions that deserve a finding, the most frequent first.
func (a *attempts) notable() (list []string) {
	for _, what := range slices.Sorted(maps.Keys(a.counts)) {
		if a.counts[what] >= minRepeats || a.failing[what] {
			list = append(list, what)
		}
	}
	slices.SortStableFunc(list, func(x, y string) int { return a.counts[y] - a.counts[x] })
	return list
}

// shown returns what a finding about some descriptions shows.
func (a *attempts) shown(descriptions []string) (list []issue.Fact) {
	for _, what := range descriptions {
		list = append(list, a.facts[what]...)
	}
	return list
}

// describe names the first descriptions, and counts the others.
func (a *attempts) describe(descriptions []string) string {
	named := descriptions[:min(len(descriptions), maxNamed)]
	text := strings.Join(named, ", ")
	if others := len(descriptions) - len(named); others > 0 {
		text += fmt.Sprintf(" and %d more", others)
	}
	total := 0
	for _, what := range descriptions {
		total += a.counts[what]
	}
	if total == 1 {
		return text
	}
	return fmt.Sprintf("%s (at least %d attempts)", text, total)
}
