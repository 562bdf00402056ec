package volumes

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// AcceptedDocument has the former volumes of claims that a person has let go.
const AcceptedDocument = "volumes/accepted"

// accepted is the content of AcceptedDocument.
type accepted struct {
	Volumes []copies.Acceptance `json:"volumes,omitempty"`
}

// AcceptFormer ends the reports of former volumes, and lets their copies expire as usual.
func (c *Client) AcceptFormer(ctx context.Context, formers []copies.Former) error {
	var added []copies.Acceptance
	keptBackup := false
	for _, former := range formers {
		added = append(added, former.Acceptance())
		keptBackup = keptBackup || former.LastBackup.Kind != ""
	}
	if err := c.addAccepted(ctx, added); err != nil || !keptBackup {
		return err
	}
	return c.Operations.Submit(ctx, operation.New(operation.Prune))
}

// Pending returns a claim if it exists and names no volume, or nil.
func (f Found) Pending(claim string) *corev1.PersistentVolumeClaim {
	if object := f.facts.ClaimsByName[claim]; object != nil && object.Spec.VolumeName == "" {
		return object
	}
	return nil
}

// StartEmpty lets a pending claim get an empty volume at once. That also ends a wait for data that only the leader
// knows of, because its node is silent.
func (c *Cluster) StartEmpty(ctx context.Context, claim *corev1.PersistentVolumeClaim) error {
	if copies.StartsEmpty(claim) {
		return nil
	}
	return c.annotate(ctx, claim, copies.StartEmptyAnnotation, string(claim.UID))
}

// annotate sets an annotation of a claim, but not of a later claim with its name.
func (c *Cluster) annotate(ctx context.Context, claim *corev1.PersistentVolumeClaim, key, value string) error {
	patch, err := json.Marshal(metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{UID: claim.UID, Annotations: map[string]string{key: value}}})
	if err != nil {
		return err
	}
	_, err = c.Kube.CoreV1().PersistentVolumeClaims(claim.Namespace).Patch(ctx, claim.Name, types.MergePatchType, patch, metav1.PatchOptions{})
	if err != nil {
		return fmt.Errorf("annotate claim %s/%s: %w", claim.Namespace, claim.Name, err)
	}
	return nil
}

// acceptPurged lets the backups of deleted volumes go, after a person has purged their entries of the trash.
func (c *Client) acceptPurged(ctx context.Context, purged []Deleted) error {
	purged = slices.DeleteFunc(slices.Clone(purged), func(d Deleted) bool { return d.Reason != volumedir.ClaimDeleted })
	if len(purged) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout) // the disk of the datastore may be full
	defer cancel()
	all, err := c.Repositories.List(ctx)
	if err != nil {
		return err
	}
	var added []copies.Acceptance
	for _, d := range purged {
		origin := d.Shape.FirstName(volumedir.VolumeOf(d.Directory))
		backups := repository.BackupsOf(all, func(r repository.Record) bool { return r.Claim == d.Claim && r.Origin() == origin })
		// A node is trusted only about the volumes that it has had.
		if len(backups) > 0 && slices.Contains(backups[0].Repository.Shape.Nodes(), d.Node) {
			added = append(added, copies.Acceptance{Claim: d.Claim, Origin: origin, Until: backups[0].Time})
		}
	}
	return c.addAccepted(ctx, added)
}

func (c *Client) addAccepted(ctx context.Context, added []copies.Acceptance) error {
	if len(added) == 0 {
		return nil
	}
	err := state.Update(ctx, c.Documents, AcceptedDocument, func(now *accepted) error {
		now.Volumes = append(now.Volumes, added...)
		return nil
	})
	if err != nil {
		return fmt.Errorf("record that former volumes may expire: %w", err)
	}
	return nil
}

// ForgetSpent removes the acceptances of which a search for all claims has found no copy.
func (c *Client) ForgetSpent(ctx context.Context, found Found) error {
	spent := copies.Spent(found.facts, found.byClaim)
	if len(spent) == 0 {
		return nil
	}
	return state.Update(ctx, c.Documents, AcceptedDocument, func(now *accepted) error {
		now.Volumes = slices.DeleteFunc(now.Volumes, func(a copies.Acceptance) bool {
			return slices.ContainsFunc(spent, func(other copies.Acceptance) bool { return other.Origin == a.Origin && other.Until.Equal(a.Until) })
		})
		return nil
	})
}
