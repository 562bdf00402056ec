package deletions

import (
	"context"
	"slices"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// qualifies reports whether a waiting burst gets a snapshot. Otherwise, the burst no longer waits. If the datastore has
// compacted its first revisions, the burst begins with the first deletion that can still be undone.
func (h *history) qualifies(ctx context.Context, namespace string, b *burst) (bool, error) {
	first := b.base()
	qualifies, err := h.check(ctx, namespace, b)
	for isCompacted(err) && len(b.deletions) > 1 {
		b.deletions = b.deletions[1:]
		qualifies, err = h.check(ctx, namespace, b)
	}
	if isCompacted(err) || b.base() != first {
		log.G(ctx).WithField("name", namespace).Warn("failed to save all deleted objects, because the datastore has compacted their revision")
	}
	if isCompacted(err) {
		b.isDecided = true
		return false, nil
	}
	return qualifies, err
}

func (h *history) check(ctx context.Context, namespace string, b *burst) (bool, error) {
	hasData, err := h.hasData(ctx, namespace, b.base())
	if err != nil {
		return false, err
	}
	if !hasData {
		b.isDecided = true
		return false, nil
	}
	if b.has(deletedMajor) || b.has(deletedNamespace) {
		return true, nil
	}
	owns, err := h.deletesOwner(ctx, namespace, b)
	if err != nil || owns {
		return owns, err
	}
	for i := range b.deletions {
		b.deletions[i].effect = deletedMinor
	}
	return false, nil
}

// hasData reports whether a namespace had a bound claim, and was not being deleted.
func (h *history) hasData(ctx context.Context, namespace string, revision int64) (bool, error) {
	list, err := h.list(ctx, claims, namespace, revision)
	if err != nil {
		return false, err
	}
	if !slices.ContainsFunc(list, func(s stored) bool { return claimOf(s).Volume != "" }) {
		return false, nil
	}
	kv, err := h.get(ctx, registryPrefix+namespaces+"/"+namespace, revision)
	if err != nil || kv == nil {
		return false, err
	}
	return h.plain(ctx, kv, revision).metadata().DeletionTimestamp == nil, nil
}

// claimOf describes a claim. It returns the zero Claim for an ephemeral one.
func claimOf(s stored) Claim {
	claim := decode[corev1.PersistentVolumeClaim](s)
	if isEphemeral(claim.ObjectMeta) {
		return Claim{}
	}
	return Claim{Name: claim.Name, Volume: boundVolume(claim), Created: claim.CreationTimestamp.UTC()}
}

// deletesOwner reports whether a burst deletes a custom resource that owns a claim or a workload.
func (h *history) deletesOwner(ctx context.Context, namespace string, b *burst) (bool, error) {
	isDeleted := func(owner metav1.OwnerReference) bool {
		return slices.ContainsFunc(b.deletions, func(d event) bool { return d.uid == owner.UID })
	}
	for _, resource := range []string{claims, "statefulsets", "deployments"} {
		list, err := h.list(ctx, resource, namespace, b.base())
		if err != nil {
			return false, err
		}
		for _, s := range list {
			if slices.ContainsFunc(s.metadata().OwnerReferences, isDeleted) {
				return true, nil
			}
		}
	}
	return false, nil
}
