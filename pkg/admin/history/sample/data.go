package sample

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/timeline"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// missingAfterRestore describes a claim that a restore has taken away. Nobody has deleted it, so its data is not
// in the trash.
const missingAfterRestore = "is missing from the restored cluster, or was replaced by an older claim; to find its data, run: kelp doctor"

// addDataChanges adds the restores and moves of volumes, and a restore of the cluster.
func (p *pass) addDataChanges() {
	for _, c := range p.Volumes.Changes {
		e := period.Event{Time: c.Time, Type: period.EventData, Kind: period.KindClaim, Name: c.Claim, Text: c.Text}
		if c.Replaced {
			e.Severity = period.Warning
			e.Text += "; this replaced its data, see: kelp volume list " + c.Claim
		}
		p.Facts = append(p.Facts, timeline.Fact{Event: e, Aspect: c.ID, Value: "done", Notable: true})
	}
	if p.Epoch.ID == "" {
		return
	}
	e := period.Event{Time: p.Epoch.At, Type: period.EventData, Severity: period.Warning}
	e.Text = "the cluster was restored from a snapshot on " + p.Epoch.Node
	if p.Epoch.Reason == "reset" {
		e.Text = "the cluster was reset to the data of " + p.Epoch.Node
	}
	p.Facts = append(p.Facts, timeline.Fact{Event: e, Value: p.Epoch.ID, Notable: true, CausedLoss: missingAfterRestore})
}

// addExistingClaims adds a fact for each claim with data, whose end is the deletion of that claim.
func (p *pass) addExistingClaims() {
	byName := map[string]*corev1.PersistentVolume{}
	for i := range p.Cluster.Volumes {
		byName[p.Cluster.Volumes[i].Name] = &p.Cluster.Volumes[i]
	}
	for i := range p.Cluster.Claims {
		c := &p.Cluster.Claims[i]
		goesWithPod := objects.ControllerOf(c).Kind == "Pod"
		if c.Spec.VolumeName == "" || goesWithPod {
			continue
		}
		e := period.Event{Type: period.EventData, Kind: period.KindClaim, Name: c.Namespace + "/" + c.Name}
		// With the UID, a claim that is deleted and created again within a minute is two facts.
		p.Facts = append(p.Facts, timeline.Fact{Event: e, Aspect: string(c.UID), Value: "exists", Loss: describeDeletion(byName[c.Spec.VolumeName])})
	}
}

// describeDeletion says what the deletion of a claim does with its volume, which may be nil.
func describeDeletion(pv *corev1.PersistentVolume) string {
	switch {
	case pv == nil:
		return "was deleted"
	case pv.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimRetain:
		return "was deleted; its data stays in the PersistentVolume " + pv.Name
	case volumedir.NodeOf(pv) != "" && !volumedir.IsStatic(pv):
		return "was deleted; the trash keeps its data only for a limited time, see: kelp volume list --deleted"
	}
	return "was deleted"
}
