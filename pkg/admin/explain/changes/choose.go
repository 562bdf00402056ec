package changes

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/checks/workloads"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
)

const (
	// installTime is how long it takes to create the objects of an application. That is no change of it.
	installTime = 10 * time.Second
	// mostTogether limits the changes that are named together.
	mostTogether = 3
)

// story is what was changed before a failure.
type story struct {
	relation issue.Relation
	// changes were made together. An update of a pod template comes first.
	changes []change
}

// storyOf returns the last change before the failure of an object. It has no changes unless it has evidence.
func (g *graph) storyOf(subject *node) story {
	if subject == nil || slices.ContainsFunc(g.backendsOf(subject), g.isOnDownNode) {
		return story{}
	}
	p := g.periodOf(subject)
	if !p.isKnown() {
		return g.lastChange(subject, recently)
	}
	s := story{relation: issue.Since, changes: g.lastChanges(subject, p)}
	if len(s.changes) == 1 && g.isProven(subject, s.changes[0]) {
		s.relation = issue.Because
	}
	return s
}

func (g *graph) lastChange(subject *node, maxAge time.Duration) story {
	return story{relation: issue.LastChange, changes: g.lastChanges(subject, period{start: g.Now.Add(-maxAge), end: g.Now.Add(time.Minute)})}
}

// lastChanges returns the last change of an application in a period, and the changes that were made with it.
func (g *graph) lastChanges(subject *node, p period) []change {
	all, isComplete := g.changesOfApplication(subject)
	if !isComplete {
		return nil
	}
	var candidates, restarts []change
	changedLater := false
	for _, c := range all {
		switch {
		case c.at.After(p.end.Add(slack)):
			changedLater = changedLater || c.action != restarted
		case c.latest.Before(p.start):
		case c.update != nil && c.object.failsOnlyBefore(c.update.to): // such as an undo that has not reached its pod
			return nil
		case c.action == restarted:
			restarts = append(restarts, c)
		default:
			candidates = append(candidates, c)
		}
	}
	for _, restart := range restarts {
		candidates = append(candidates, g.settingsNewTo(restart)...)
	}
	if len(candidates) == 0 {
		candidates = restarts
	}
	candidates = slices.DeleteFunc(candidates, func(c change) bool { return !g.explainsMissing(subject, c) || g.failsElsewhere(subject, c) })
	list := madeWithLast(candidates)
	// A later write may have replaced the record of the write that began the failure. Revisions stay.
	if changedLater && len(list) > 0 && list[0].update == nil {
		return nil
	}
	return list
}

// changesOfApplication returns the changes of an object and of all that it depends on, the oldest first.
func (g *graph) changesOfApplication(subject *node) (list []change, isComplete bool) {
	installed := subject.GetCreationTimestamp().Time
	for _, w := range g.backendsOf(subject) {
		if created := w.GetCreationTimestamp().Time; created.After(installed) {
			installed = created
		}
	}
	for _, n := range g.application(subject) {
		if n.Name.Namespace != "" && !g.Cluster.History.Covers(n.Name.Namespace) {
			return nil, false
		}
		for _, c := range g.changesOf(n) {
			isInstall := c.action == created && !c.at.After(installed.Add(installTime))
			isEditOfInstall := c.update == nil && !c.at.After(installed.Add(slack))
			isEarlier := c.at.Before(installed) || isEditOfInstall
			if !isInstall && !isEarlier {
				list = append(list, c)
			}
		}
	}
	return list, true
}

// madeWithLast returns the last of some changes, and those that its manager has made at the same time.
func madeWithLast(list []change) (together []change) {
	if len(list) == 0 {
		return nil
	}
	version := func(c change) int64 {
		number, _ := strconv.ParseInt(c.object.GetResourceVersion(), 10, 64) // it only decides within a second
		return number
	}
	slices.SortStableFunc(list, func(a, b change) int { return cmp.Or(b.at.Compare(a.at), cmp.Compare(version(b), version(a))) })
	last := list[0]
	together = []change{last}
	for _, c := range list[1:] {
		isKnown := slices.ContainsFunc(together, func(other change) bool { return other.object == c.object })
		switch {
		case isKnown, last.manager == "", c.manager != last.manager, last.at.Sub(c.at) > slack:
		case c.update != nil && together[0].update == nil:
			together = slices.Insert(together, 0, c)
		default:
			together = append(together, c)
		}
	}
	return together[:min(len(together), mostTogether)]
}

// settingsNewTo returns the changes of the ConfigMaps and Secrets of a workload that its pods before an update
// or a restart may never have read. Most programs read their settings only when they start.
func (g *graph) settingsNewTo(c change) (list []change) {
	lastStart := c.update.from.began
	for _, p := range c.update.from.pods {
		if p.CreationTimestamp.After(lastStart) {
			lastStart = p.CreationTimestamp.Time
		}
	}
	for _, name := range references.UsedBy(c.object.Node) {
		n := g.nodes[name]
		if n == nil || name.Kind != objects.ConfigMap && name.Kind != objects.Secret {
			continue
		}
		for _, write := range madeWithLast(g.changesOf(n)) {
			if write.action != created && write.at.After(lastStart) && !write.at.After(c.at.Add(slack)) {
				list = append(list, write)
			}
		}
	}
	return list
}

// explainsMissing reports whether a change can be why a site or a workload lacks an object, or whether it lacks none.
// A deletion leaves no record, so an earlier change must not get the blame for it.
func (g *graph) explainsMissing(subject *node, c change) bool {
	if subject.isSite() {
		needs := g.needs(subject)
		lacksSecret := slices.ContainsFunc(needs, func(name objects.Name) bool { return g.Cluster.History.Settings[name].Missing })
		// Such a site has findings while its pods work.
		if lacksSecret && !g.periodOf(subject).isKnown() && c.object != subject && !slices.Contains(needs, c.object.Name) {
			return false
		}
	}
	for _, w := range g.backendsOf(subject) {
		for _, link := range references.OfPod(w.Name.Namespace, &w.Template.Spec) {
			lacksClaim := link.To.Kind == claim && g.nodes[link.To] == nil && !g.Lacks("persistentvolumeclaims")
			isMissing := lacksClaim || g.Cluster.History.Settings[link.To].Missing
			if !isMissing || link.Optional {
				continue
			}
			if c.object != w || c.update != nil && slices.Contains(references.OfPod(w.Name.Namespace, &c.update.from.template.Spec), link) {
				return false
			}
		}
	}
	return true
}

// isProven reports whether the pods from before an update of a workload work with the same settings, while its
// new pods do not.
func (g *graph) isProven(subject *node, c change) bool {
	if c.action != updated || c.object != subject {
		return false
	}
	current := subject.revisions[len(subject.revisions)-1]
	// A new pod of the old revision might lack a node or a Service, too.
	for _, p := range subject.failingPods() {
		if p.Spec.NodeName == "" || len(workloads.AddressFaults(g.Evidence, p)) > 0 {
			return false
		}
	}
	return c.update.from.serves() && !current.serves() && len(g.settingsNewTo(c)) == 0 && !mayCollide(c)
}

// mayCollide reports whether the new pods of an update can fail only because the old pods still run: on a lock in
// their files, or on a port of the node.
func mayCollide(c change) bool {
	spec := &c.object.Template.Spec
	sharesNodes := c.object.Name.Kind != "DaemonSet"
	sharesFiles := slices.ContainsFunc(spec.Volumes, func(v corev1.Volume) bool {
		isOnSharedNode := v.HostPath != nil && sharesNodes
		return v.PersistentVolumeClaim != nil || v.NFS != nil || isOnSharedNode
	})
	hasHostPort := slices.ContainsFunc(spec.Containers, func(container corev1.Container) bool {
		return slices.ContainsFunc(container.Ports, func(p corev1.ContainerPort) bool { return p.HostPort != 0 })
	})
	usesPortsOfNode := spec.HostNetwork || hasHostPort
	mayFindLock := sharesFiles && hasRunSince(c.object, c.at)
	mayFindPortInUse := sharesNodes && usesPortsOfNode
	return mayFindLock || mayFindPortInUse
}
