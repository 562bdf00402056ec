package leader

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/descent"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// needs says which backups retention and the running operations want.
type needs struct {
	sets       map[string]volumes.Set
	operations map[string]operation.Operation
}

func (c *controller) readNeeds(ctx context.Context) (n needs, err error) {
	if n.sets, err = state.List[volumes.Set](ctx, c.Documents, volumes.SetsDir); err == nil {
		n.operations, err = c.Operations.List(ctx)
	}
	return n, err
}

// keeps reports whether a set or an operation needs a backup.
func (n needs) keeps(b repository.Backup) bool {
	if _, exists := n.sets[b.Set]; exists {
		return true
	}
	for _, op := range n.operations {
		if op.Active() && op.Transfer != nil && op.Transfer.Backup.ID == b.ID {
			return true
		}
	}
	return false
}

// moving reports whether a repository belongs to a move that has not finished.
func (n needs) moving(r repository.Record) bool {
	op := n.operations[operation.TransferName(r.Claim)]
	return op.Active() && op.ID == r.Move
}

// tidy reports whether a repository contains only what is needed.
func (n needs) tidy(r repository.Record) bool {
	if r.Move != "" {
		return n.moving(r)
	}
	expired := slices.ContainsFunc(r.Backups, func(b repository.Backup) bool { return !n.keeps(b) })
	return !r.Untidy && len(r.Backups) > 0 && !expired
}

// transferred reports whether a claim is being restored or moved, or was a moment ago. Then its
// PersistentVolume may have been missing only because it was re-created.
func (n needs) transferred(claim string) bool {
	op := n.operations[operation.TransferName(claim)]
	justMoved := time.Since(op.Finished) < time.Minute && op.Transfer.Source != op.Transfer.Target
	return op.Active() || justMoved
}

// volumeWanted reports whether the user still wants the data of a repository: a claim that is not left out of
// backups has that data, even if its PersistentVolume is lost, or the volume is retained without a claim.
func (c *controller) volumeWanted(ctx context.Context, r repository.Record) (bool, error) {
	namespace, name, _ := strings.Cut(r.Claim, "/")
	retained := false
	pv, err := c.Kube.CoreV1().PersistentVolumes().Get(ctx, r.Volume, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
	case err != nil:
		return false, fmt.Errorf("read PersistentVolume: %w", err)
	default:
		retained = pv.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimRetain
		if ref := pv.Spec.ClaimRef; ref != nil {
			namespace, name = ref.Namespace, ref.Name
		}
	}
	claim, err := c.Kube.CoreV1().PersistentVolumeClaims(namespace).Get(ctx, name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		return retained, nil
	case err != nil:
		return false, fmt.Errorf("read PersistentVolumeClaim: %w", err)
	case claim.Spec.VolumeName == r.Volume:
		return volumes.Volume{Claim: claim}.Wanted(), nil
	case retained || claim.Spec.VolumeName == "":
		return retained, nil
	}
	// An undelete or a restore brings the data of a deleted claim back in another PersistentVolume.
	current, err := c.Kube.CoreV1().PersistentVolumes().Get(ctx, claim.Spec.VolumeName, metav1.GetOptions{})
	if err != nil && !apierrors.IsNotFound(err) {
		return false, fmt.Errorf("read PersistentVolume: %w", err)
	}
	mayHaveData := err != nil || volumedir.ShapeOf(current).FirstName(current.Name) == r.Origin()
	return mayHaveData && volumes.Volume{Claim: claim}.Wanted(), nil
}

// siblingsOf returns the current records of the repositories of a volume, and whether each is gone with its
// server.
func (c *controller) siblingsOf(ctx context.Context, names []string) (map[string]repository.Record, map[string]bool, error) {
	all := map[string]repository.Record{}
	gone := map[string]bool{}
	var err error
	for _, name := range names {
		if all[name], err = c.Repositories.Get(ctx, name); err != nil {
			return nil, nil, err
		}
		if !all[name].HasBackups() {
			continue
		}
		if gone[name], err = c.GoneWithServer(ctx, all[name].Location); err != nil {
			return nil, nil, err
		}
	}
	return all, gone, nil
}

// expendable returns the IDs of the backups of a volume that may expire with their sets. Deleting or excluding the
// claim releases all backups that have not diverged. While the volume is wanted, no release applies to its newest
// backup, or to its newest intact backup.
func expendable(all map[string]repository.Record, gone map[string]bool, wanted bool) map[string]bool {
	ids := map[string]bool{}
	var later []descent.Copy
	hasIntact := false
	for i, b := range repository.BackupsOf(all, func(repository.Record) bool { return true }) {
		own := b.Descent()
		own.Damaged = own.Damaged || gone[b.Repository.Name]
		isFirstIntact := !own.Damaged && !hasIntact
		switch {
		case !wanted:
			own.Released = !b.Diverged
		case i == 0 || isFirstIntact:
			own.Released = false
		}
		ids[b.ID] = descent.MayDelete(own, later...)
		hasIntact = hasIntact || isFirstIntact
		later = append(later, own)
	}
	return ids
}
