package changes

import (
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes"
)

// mostClaims limits the claims whose backups are named.
const mostClaims = 2

// waysBack returns how to take back the changes of a story. kelp runs none of that by itself.
func (g *graph) waysBack(s story) (advice []string) {
	add := func(text string) {
		if text != "" && !slices.Contains(advice, text) {
			advice = append(advice, text)
		}
	}
	for _, c := range s.changes {
		add(g.wayBack(c))
	}
	first := s.changes[0]
	if first.action != updated {
		return advice
	}
	add(g.wayFurtherBack(first))
	if stuck := stuckPods(first); len(stuck) > 0 {
		const what = "Kubernetes then does not replace the pods that are not ready; to delete them with their logs and emptyDirs, but not their claims"
		add(suggest.Deleting(what, suggest.Kubectl(first.object, append([]string{"delete", "pod"}, stuck...)...)))
	}
	for _, c := range g.settingsNewTo(first) {
		if !slices.ContainsFunc(s.changes, func(named change) bool { return named.object == c.object }) {
			add("the earlier revision does not bring back the earlier " + c.object.Name.Kind + " " + c.object.Name.Name + ", which was changed at " + g.clockTime(c.at, inDoctor))
		}
	}
	return advice
}

// stuckPods returns the failing pods that keep their template when an update is taken back.
//
// Upstream (Kubernetes 1.37): a StatefulSet with the policy OrderedReady waits for a pod to be ready before it
// replaces that pod.
func stuckPods(c change) (names []string) {
	staysAsItIs := false
	switch o := c.object.Object.(type) {
	case *appsv1.StatefulSet:
		staysAsItIs = o.Spec.PodManagementPolicy != appsv1.ParallelPodManagement || o.Spec.UpdateStrategy.Type == appsv1.OnDeleteStatefulSetStrategyType
	case *appsv1.DaemonSet:
		staysAsItIs = o.Spec.UpdateStrategy.Type == appsv1.OnDeleteDaemonSetStrategyType
	}
	if !staysAsItIs || c.action != updated {
		return nil
	}
	for _, p := range c.object.failingPods() {
		if !slices.Contains(c.update.from.pods, p) {
			names = append(names, p.Name)
		}
	}
	return names
}

// wayBack returns "" for a change that cannot be taken back.
func (g *graph) wayBack(c change) string {
	n := c.object
	source := g.sourceOf(n)
	switch {
	case c.action == restarted, c.action == stopped, c.action == undone:
		return ""
	case c.action == refilled:
		return g.wayBackOfData(c)
	case source != "" && c.action == unrecorded: // nothing says that its source has this change
		return "go back: compare " + n.String() + " with " + source + ", and set the fields that it has lost"
	case source != "" && !c.isByHand():
		return "go back: revert the change in " + source
	case c.action == created:
		return "go back: correct or remove the new " + n.String()
	case c.action == updated && n.Name.Kind == cronJob:
		return "go back: set these fields as they are in Job " + c.update.from.name
	case c.action == updated:
		return "go back: " + undoCommand(n, c.update.from)
	case source != "":
		return "go back: set " + n.String() + " as it is in " + source
	}
	if show := g.showEarlier(c); show != "" {
		return show
	}
	return "go back: apply your earlier manifest of " + n.String() + "; Kubernetes keeps no earlier version"
}

// isByHand reports whether a change was made with kubectl, so that the source of its object does not have it.
func (c change) isByHand() bool { return strings.HasPrefix(c.manager, "kubectl") }

func undoCommand(w *node, to revision) string {
	target := strings.ToLower(w.Name.Kind) + "/" + w.Name.Name
	return suggest.Kubectl(w, "rollout", "undo", target, fmt.Sprint("--to-revision=", to.number))
}

// wayFurtherBack returns the way to an older revision if the revision before an update was short-lived, or "".
// That revision may be the first mistake, and the update an attempt to repair it.
func (g *graph) wayFurtherBack(c change) string {
	w := c.object
	from := c.update.from
	isUndoneInSource := g.sourceOf(w) != "" && !c.isByHand()
	if w.Name.Kind == cronJob || isUndoneInSource || from.serves() {
		return ""
	}
	older, found := w.lastLongLived(c.update)
	if !found || len(newUpdate(older, from).differences) == 0 || len(newUpdate(older, c.update.to).differences) == 0 {
		return ""
	}
	condition := "if it did not work either"
	if g.hasClaims(w) && slices.ContainsFunc(newUpdate(older, from).differences, difference.isImage) {
		condition += fmt.Sprintf(", and the image of revision %d can read the data that later images have written", older.number)
	}
	return fmt.Sprintf("revision %d was in use only since %s; %s: %s", from.number, g.clockTime(from.began, inDoctor), condition, undoCommand(w, older))
}

// hasClaims reports whether a workload, or something that it depends on, keeps data in a claim.
func (g *graph) hasClaims(w *node) bool {
	return slices.ContainsFunc(g.application(w), func(n *node) bool { return n.Name.Kind == claim })
}

// showEarlier returns how to print an object from the last snapshot before its change, or "".
func (g *graph) showEarlier(c change) string {
	var last apis.Snapshot
	for _, o := range g.Cluster.Snapshots {
		hasObject := o.Spec.Created.After(c.object.GetCreationTimestamp().Add(time.Second)) && o.Spec.Created.Before(c.at)
		if o.Status.State == apis.SnapshotGood && hasObject && o.Spec.Created.After(last.Spec.Created) {
			last = o
		}
	}
	if last.Name == "" {
		return ""
	}
	name := c.object.Name
	command := suggest.Command("kelp", "snapshot", "show", last.Name, strings.ToLower(name.Kind)+"/"+name.Name)
	if name.Namespace != "" {
		command += " --namespace " + printable.ShellWord(name.Namespace)
	}
	if last.Spec.Node != g.Config.Node.Name {
		command = suggest.On(last.Spec.Node, command)
	}
	return "go back: apply " + c.object.String() + " as it was at " + g.clockTime(last.Spec.Created, inDoctor) + "; to print that version: " + command
}

// backup is the last backup of a claim before a change.
type backup struct {
	claim string // namespace/name
	volumes.Backup
}

// backupsBefore returns the backups of the data that a new version can have changed, also in its database.
func (g *graph) backupsBefore(c change) (list []backup) {
	isUpdate := c.action == updated || c.action == undone
	if !isUpdate || !hasRunSince(c.object, c.at) {
		return nil
	}
	if c.update.from.serves() { // the old version can read the data, and a restore would lose what it writes
		return nil
	}
	for _, n := range g.application(c.object) {
		for _, v := range g.Volumes.List {
			if n.Name.Kind != claim || v.Claim != n.Name.Namespace+"/"+n.Name.Name {
				continue
			}
			if at := slices.IndexFunc(v.Backups, func(b volumes.Backup) bool { return b.Time.Before(c.at) }); at >= 0 {
				list = append(list, backup{claim: v.Claim, Backup: v.Backups[at]})
			}
		}
	}
	return list
}

// hasRunSince reports whether a pod that a workload has created after a time has started a container.
func hasRunSince(w *node, since time.Time) bool {
	for _, p := range w.Pods {
		hasRun := slices.ContainsFunc(slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses), func(s corev1.ContainerStatus) bool {
			return s.State.Waiting == nil || s.RestartCount > 0
		})
		if hasRun && !p.CreationTimestamp.Time.Before(since) {
			return true
		}
	}
	return false
}

// waysToData returns how to get the data from before an update back.
func (g *graph) waysToData(c change) (advice []string) {
	restore := func(data string, b backup, selection ...string) string {
		what := fmt.Sprintf("if the new version has changed the data of %s, the last backup before it is from %s; to replace all later data with it",
			data, g.clockTime(b.Time, inDoctor))
		return suggest.Deleting(what, suggest.Command(slices.Concat([]string{"kelp", "volume", "restore"}, selection, []string{"--snapshot", b.Set})...))
	}
	backups := g.backupsBefore(c)
	if claims := claimsOfOneSet(backups); len(claims) > 1 { // a restore of one claim after the other would run the pods with a mix
		return []string{restore("its claims", backups[0], claims...)}
	}
	for _, b := range backups[:min(len(backups), mostClaims)] {
		advice = append(advice, restore(b.claim, b, b.claim))
	}
	return advice
}

// claimsOfOneSet returns the claims of backups that were made together, or nil for other backups.
func claimsOfOneSet(backups []backup) (claims []string) {
	for _, b := range backups {
		if b.Set != backups[0].Set {
			return nil
		}
		claims = append(claims, b.claim)
	}
	return claims
}
