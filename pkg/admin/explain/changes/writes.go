package changes

import (
	"bytes"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/internal/fieldowner"
	"github.com/kelp-project/kelp/pkg/volumes"
)

// slack is how far apart the records of one action can be. They have whole seconds, and controllers follow a
// moment later.
const slack = 2 * time.Second

// action is the way in which an object was changed.
type action int

const (
	edited  action = iota
	created        // and not changed since
	updated        // a pod template has got other fields
	undone         // an update was taken back after a short time
	restarted
	stopped    // scaled to 0
	refilled   // kelp has changed the volume of a claim
	unrecorded // managedFields do not show the write
)

// change is the last change of an object, or of its pod template.
type change struct {
	object *node
	action action
	// at is the time of the change. An unrecorded change was made between at and latest. An undone update was
	// made at the first of these times, and taken back at the second.
	at, latest time.Time
	manager    string
	// managed are all fields of that manager. It has set at least one of them with this change.
	managed []string
	update  *update
	data    *volumes.DataChange
}

// changesOf returns the last changes of an object that a person or a tool has made.
func (g *graph) changesOf(n *node) []change {
	if _, isKnown := g.changes[n]; !isKnown {
		g.changes[n] = g.findChanges(n)
	}
	return slices.Clone(g.changes[n])
}

func (g *graph) findChanges(n *node) (list []change) {
	writes := writesTo(n)
	lastUpdate, lastRestart := n.lastUpdate()
	switch {
	case lastUpdate == nil:
	case lastUpdate.isUndo():
		lastUpdate.differences = newUpdate(lastUpdate.to, lastUpdate.from).differences
		list = append(list, change{object: n, action: undone, at: lastUpdate.from.began, latest: lastUpdate.to.began, update: lastUpdate})
	default:
		for _, u := range append(n.updatesBefore(lastUpdate), lastUpdate) {
			list = append(list, ofUpdate(n, updated, u, writes))
		}
	}
	if lastRestart != nil {
		list = append(list, ofUpdate(n, restarted, lastRestart, writes))
	}
	for _, w := range writes {
		isRevision := len(n.revisions) > 1 && w.setsTemplate() && !w.at.After(n.revisions[len(n.revisions)-1].began.Add(slack))
		if !isRevision {
			list = append(list, w)
		}
	}
	// Kubernetes records no time for kubectl scale. The status has followed it.
	if at := objects.LastWrite(n, true); n.isStopped() && len(fieldowner.Of(n, "f:spec", "f:replicas")) == 0 {
		list = append(list, change{object: n, action: stopped, at: at, latest: at})
	}
	list = append(list, g.changesOfData(n)...)
	if from, to, found := g.clock.unrecordedWrite(n); found {
		list = append(list, change{object: n, action: unrecorded, at: from, latest: to})
	}
	return list
}

// ofUpdate takes the manager and the time from the write that has led to a revision, if that is still known.
func ofUpdate(n *node, how action, u *update, writes []change) change {
	start := n.startOf(u)
	c := change{object: n, action: how, at: start, latest: start, update: u}
	earliest := start.Add(-time.Minute)
	if n.Name.Kind == cronJob || earliest.Before(u.from.began) { // a Job starts at its schedule
		earliest = u.from.began
	}
	for _, w := range writes {
		if w.setsTemplate() && w.action != created && w.at.After(earliest) && !w.at.After(u.to.began) {
			c.at = w.at
			c.latest = w.at
			c.manager = w.manager
		}
	}
	return c
}

// writesTo returns the last write of each person or tool, the oldest first.
func writesTo(n *node) (list []change) {
	for _, entry := range n.GetManagedFields() {
		if entry.Subresource != "" || entry.Time == nil || isController(entry.Manager) {
			continue
		}
		w := change{object: n, at: entry.Time.Time, latest: entry.Time.Time, manager: entry.Manager, managed: fieldsOf(entry)}
		if !w.at.After(n.GetCreationTimestamp().Add(time.Second)) {
			w.action = created
		}
		hasContent := slices.ContainsFunc(w.managed, func(path string) bool { return !strings.HasPrefix(path, "metadata.") })
		hasSettingInMetadata := n.actsOnMetadata() && slices.ContainsFunc(w.managed, n.isSettingInMetadata)
		if hasContent || hasSettingInMetadata {
			list = append(list, w)
		}
	}
	slices.SortStableFunc(list, func(a, b change) int { return a.at.Compare(b.at) })
	return list
}

// actsOnMetadata reports whether the labels and annotations of an object change what it does.
func (n *node) actsOnMetadata() bool {
	return n.isSite() || slices.Contains([]string{service, "Namespace", "IngressClass", "Pod"}, n.Name.Kind)
}

// isSettingInMetadata reports whether a field is a label or an annotation that can change what an object does.
// The API server labels each namespace with its name.
func (n *node) isSettingInMetadata(path string) bool {
	if label, isLabel := strings.CutPrefix(path, "metadata.labels."); isLabel {
		return label != corev1.LabelMetadataName
	}
	return strings.HasPrefix(path, "metadata.annotations.") && n.Name.Kind != "Namespace"
}

func (n *node) isSite() bool {
	return n.Name.Kind == "Ingress" || strings.HasSuffix(n.Name.Kind, "Route")
}

func (c change) setsTemplate() bool {
	return slices.ContainsFunc(c.managed, func(path string) bool {
		return strings.HasPrefix(path, "spec.template.") || strings.HasPrefix(path, "spec.jobTemplate.spec.template.")
	})
}

// isController reports whether a field manager is a part of Kubernetes or kelp that acts by itself. The API
// server invents before-first-apply for the fields without a manager, and gives it the time of that apply.
func isController(manager string) bool {
	if manager == fieldowner.Manifests || manager == "kelp-helm" {
		return false
	}
	isKnown := slices.Contains([]string{"kelp", "k3s", "kubelet", "before-first-apply"}, manager)
	return isKnown || strings.HasPrefix(manager, "kelp-") || strings.HasPrefix(manager, "kube-")
}

// fieldsOf omits the copy of the manifest that kubectl apply writes with each change.
func fieldsOf(entry metav1.ManagedFieldsEntry) (paths []string) {
	var set fieldpath.Set
	if entry.FieldsV1 == nil || set.FromJSON(bytes.NewReader(entry.FieldsV1.GetRawBytes())) != nil {
		return nil
	}
	for path := range set.Leaves().All() {
		if name := strings.TrimPrefix(path.String(), "."); name != "metadata.annotations."+corev1.LastAppliedConfigAnnotation {
			paths = append(paths, name)
		}
	}
	return paths
}
