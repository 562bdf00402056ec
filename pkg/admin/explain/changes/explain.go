package changes

import (
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// maxAlertAdvice is the room for the way back in an alert, in bytes. A longer command would be cut.
const maxAlertAdvice = 160

// AddToVerdicts adds the change and the way back to the alerts about workloads, sites and Services.
func AddToVerdicts(e observe.Evidence, list issue.Verdicts) {
	if len(e.Cluster.History.Namespaces) == 0 {
		return
	}
	g := newGraph(e)
	for _, v := range list {
		if !HasAlert(v) {
			continue
		}
		s := g.storyOf(g.nodes[v.Object()])
		if len(s.changes) == 0 {
			continue
		}
		first := slices.IndexFunc(v.Issues, hasAlert)
		last := first
		for i, f := range v.Issues {
			if hasAlert(f) {
				last = i
			}
		}
		v.Issues[last].Summary += "; " + g.forAlert(s)
		var advice []string
		if back := g.wayBack(s.changes[0]); back != "" && len(back) <= maxAlertAdvice {
			advice = append(advice, back)
			if len(stuckPods(s.changes[0])) > 0 {
				advice = append(advice, "then delete the pods that are not ready")
			}
		}
		if backups := g.backupsBefore(s.changes[0]); len(backups) > 0 {
			advice = append(advice, "the last backup before the update is from "+g.clockTime(backups[0].Time, inAlert))
		}
		if len(advice) > 0 { // an alert has no room for the other advice, which the doctor repeats
			v.Issues[first].Remedy = "kelp doctor; " + strings.Join(advice, "; ")
		}
	}
}

// HasAlert reports whether a verdict is about a workload, a site or a Service, and raises an alert.
func HasAlert(v issue.Verdict) bool {
	isApplication := v.Category == issue.Workload || v.Category == issue.Site || v.Category == issue.Service
	return isApplication && slices.ContainsFunc(v.Issues, hasAlert)
}

func hasAlert(f issue.Issue) bool { return f.Alert != "" }

// AddToFindings returns the findings of the doctor with the change before each failure, and the way back.
//
// kelp sees no failure if a change leaves all pods ready, or moves a site to another address. So the last change
// of a namespace also becomes a note, for a short time.
func AddToFindings(e observe.Evidence, findings []issue.Issue) []issue.Issue {
	if len(e.Cluster.History.Namespaces) == 0 {
		return findings
	}
	g := newGraph(e)
	findings = slices.Clone(findings)
	named := map[*node]bool{}
	for i := range findings {
		f := &findings[i]
		s := g.storyOfFinding(*f)
		if len(s.changes) == 0 {
			continue
		}
		*f = g.withStory(*f, s)
		advice := g.waysBack(s)
		// A problem of ready pods quotes their log. Without it, the problem lies in front of them.
		isOfPods := s.relation != issue.LastChange || len(f.LogSources) > 0
		if f.Level == issue.Problem && isOfPods {
			advice = append(advice, g.waysToData(s.changes[0])...)
		}
		f.Next = slices.Concat(advice, f.Next)
		for _, c := range s.changes {
			named[c.object] = true
		}
	}
	return append(findings, g.notes(named)...)
}

func (g *graph) storyOfFinding(f issue.Issue) story {
	if f.Level == issue.Good || f.Level == issue.Unknown {
		return story{}
	}
	for _, name := range append([]objects.Name{f.About}, f.Others...) {
		if s := g.storyOf(g.nodes[name]); len(s.changes) > 0 {
			return s
		}
	}
	return story{}
}

// notes returns the last change of each namespace, the newest first, unless a finding names that object.
func (g *graph) notes(named map[*node]bool) (list []issue.Issue) {
	last := map[string]story{}
	for _, n := range g.subjects() {
		namespace := n.Name.Namespace
		if namespace == metav1.NamespaceSystem || namespace == routing.Namespace {
			continue
		}
		s := g.lastChange(n, shortly)
		if len(s.changes) == 0 || s.changes[0].action == restarted {
			continue
		}
		if other, isKnown := last[namespace]; !isKnown || s.changes[0].at.After(other.changes[0].at) {
			last[namespace] = s
		}
	}
	namespaces := slices.Sorted(maps.Keys(last))
	slices.SortStableFunc(namespaces, func(a, b string) int { return last[b].changes[0].at.Compare(last[a].changes[0].at) })
	for _, namespace := range namespaces {
		s := last[namespace]
		changed := s.changes[0].object
		if named[changed] {
			continue
		}
		named[changed] = true
		note := issue.Issue{
			Level:   issue.Note,
			Subject: issue.SubjectChanges,
			Text:    "an application in the namespace " + namespace + " was changed recently",
		}
		list = append(list, g.withStory(note, s))
	}
	return list
}

// subjects returns the workloads, sites and Services, in the same order each time.
func (g *graph) subjects() (list []*node) {
	for name, n := range g.nodes {
		if n != nil && n.Name == name && (n.Template != nil || n.isSite() || name.Kind == service) {
			list = append(list, n)
		}
	}
	slices.SortFunc(list, func(a, b *node) int { return strings.Compare(a.String(), b.String()) })
	return list
}
