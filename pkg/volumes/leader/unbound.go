package leader

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// unboundClaims returns the claims that have no volume, and that the recovery has not dealt with.
func (r recovery) unboundClaims(ctx context.Context) ([]corev1.PersistentVolumeClaim, error) {
	claims, err := r.Kube.CoreV1().PersistentVolumeClaims("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list PersistentVolumeClaims: %w", err)
	}
	return slices.DeleteFunc(claims.Items, func(c corev1.PersistentVolumeClaim) bool {
		return r.Submitted[c.Namespace+"/"+c.Name] || !volumes.AwaitsOwnVolume(&c)
	}), nil
}

// submitUnbound restores the volumes that claims of the snapshot have got after it was saved. The
// provisioner would give them empty ones. It names a volume after the UID of its claim.
func (r recovery) submitUnbound(ctx context.Context, found volumes.Found, claims []corev1.PersistentVolumeClaim) error {
	var failed error
	for _, claim := range claims {
		name := claim.Namespace + "/" + claim.Name
		volume := volumes.OwnVolumeName(claim.UID)
		rule := copies.Rule{Of: copies.Identity{Volume: volume, Origin: volume}, Into: volume}
		if r.takesOnlyBackups() {
			rule.Wants = copies.Backup
		}
		choice, err := orRefused(found.ChooseAmong(name, r.earlier(found.Of(name)), rule))
		switch {
		case choice.Taken.Kind == "" && !r.mayStillFind(choice):
			continue // No node and no backup knows of a volume.
		case choice.Taken.Kind == "":
		// The next attempt looks again. The claim is not reserved, because that cannot be undone.
		case err == nil, choice.Taken.Kind == copies.Backup: // The restore of a backup waits for nodes itself.
			err = r.submitInto(ctx, &claim, choice)
		default:
			err = errors.Join(err, r.reserve(ctx, &claim))
		}
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("restore %s: %w", name, err))
			continue
		}
		r.Submitted[name] = true
	}
	return failed
}

// mayStillFind reports whether the recovery keeps asking the silent nodes for a claim without a known copy.
func (r recovery) mayStillFind(choice copies.Choice) bool {
	mayReturn := slices.ContainsFunc(choice.Unasked, func(u copies.Unasked) bool { return !u.Lost })
	return mayReturn && !r.takesOnlyBackups() && time.Now().Before(r.Expires)
}

// reserve keeps the provisioner from giving a claim an empty volume. Its pods wait from now on.
func (r recovery) reserve(ctx context.Context, claim *corev1.PersistentVolumeClaim) error {
	claim.Spec.VolumeName = volumes.OwnVolumeName(claim.UID)
	_, err := r.Kube.CoreV1().PersistentVolumeClaims(claim.Namespace).Update(ctx, claim, metav1.UpdateOptions{})
	return err
}

func (r recovery) submitInto(ctx context.Context, claim *corev1.PersistentVolumeClaim, choice copies.Choice) error {
	if err := r.reserve(ctx, claim); err != nil {
		return err
	}
	volume := claim.Spec.VolumeName
	t := operation.Transfer{
		Claim: choice.Taken.Claim, Volume: volume, Directory: volumedir.Name(volume, claim.Namespace, claim.Name),
		Shape: planning.ShapeFor(choice.Taken), IfMissing: true,
	}
	t.Target = t.Shape.Node
	t.Take(choice)
	gone, err := r.Gone(ctx, t.Target)
	if err != nil {
		return err
	}
	if gone || slices.Contains(r.Lost, t.Target) {
		if !r.hasNode {
			return nil // kelp volume restore does it when the cluster has a node
		}
		t.Target = r.own.Server
	}
	return r.submit(ctx, t)
}
