package namespace

import (
	"cmp"
	"context"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Migrate is Restore for all objects of another cluster. The request has no namespace and no volumes.
// Claims keep the names of their local volumes, so their pods wait until an import creates these.
func Migrate(ctx context.Context, all []objects.Object, request Request) ([]Result, error) {
	r := &run{Request: request}
	r.items, r.index = selectExported(all)
	if err := r.observe(ctx, true); err != nil {
		return nil, err
	}
	for _, it := range r.items {
		if it.outcome == "" && it.is("jobs") && !it.isFinishedJob() {
			it.note("it had not finished, and starts again")
		}
	}
	if !r.DryRun {
		r.Progress.Step("creating objects")
		r.createAll(ctx, r.items)
	}
	return r.results(), ctx.Err()
}

// selectExported returns the objects of another cluster that are to be created or reported as skipped,
// in the order of creation.
func selectExported(all []objects.Object) (list []*item, x index) {
	x = indexOf(all)
	for _, o := range all {
		switch it := x.byRef[o.Ref]; {
		case x.leavesOut(it), x.byOwners(it, (*item).isAutomatic):
			it.outcome = Skipped // its dependents do not wait for it
		case x.byOwners(it, x.isOfK3s):
			it.end(Skipped, "it is part of k3s")
			list = append(list, it)
		case x.byOwners(it, x.upgradesK3s):
			it.end(Skipped, "it upgrades k3s, and would cordon the nodes; use kelp upgrade --cluster")
			list = append(list, it)
		default:
			x.adapt(it)
			list = append(list, it)
		}
	}
	slices.SortStableFunc(list, func(a, b *item) int { return cmp.Compare(a.phase(), b.phase()) })
	return list, x
}

// byOwners reports whether a rule applies to an object or to one of its direct owners.
func (x index) byOwners(it *item, rule func(*item) bool) bool {
	for _, ref := range it.GetOwnerReferences() {
		if owner := x.byUID[ref.UID]; owner != nil && rule(owner) {
			return true
		}
	}
	return rule(it)
}

// adapt removes what ties an object to the other cluster.
func (x index) adapt(it *item) {
	it.migrated = true
	if it.is(helmCharts, "services") { // no controller of kelp would remove these
		delete(it.saved(), "status")
		it.SetFinalizers(slices.DeleteFunc(it.GetFinalizers(), func(name string) bool {
			return strings.Contains(name, ".cattle.io/") || name == "service.kubernetes.io/load-balancer-cleanup"
		}))
	}
	switch {
	case it.is(helmCharts, helmChartConfigs):
		it.dropReinstall()
	case it.is(claims):
		x.adaptClaim(it)
	case it.is(pvs):
		x.adaptVolume(it)
	}
}

// dropReinstall removes the failure policy that k3s writes into each chart without one. After a failed
// upgrade, it would uninstall the release with its claims.
func (it *item) dropReinstall() {
	spec := field[map[string]any](it.saved(), "spec")
	if spec["failurePolicy"] == "reinstall" {
		remove(spec, "failurePolicy")
		it.note("without failurePolicy: reinstall, the default of k3s, which deletes a release and its claims after a failed upgrade; set it again if you want that")
	}
}

// adaptClaim skips a claim that names the volume of another. An import would give it that name.
func (x index) adaptClaim(it *item) {
	name := field[string](it.saved(), "spec", "volumeName")
	if ref := x.savedVolume(name).Spec.ClaimRef; ref != nil && ref.UID != "" && ref.UID != it.GetUID() {
		it.end(Skipped, "it names %s, which was bound to claim %s/%s", name, ref.Namespace, ref.Name)
	}
}

func (x index) adaptVolume(it *item) {
	pv := x.savedVolume(it.Name)
	ref := cmp.Or(pv.Spec.ClaimRef, &corev1.ObjectReference{})
	local, node := pv.Annotations[volumedir.ProvisionedBy] == volumedir.Provisioner, cmp.Or(volumedir.NodeOf(pv), "its node")
	switch {
	case ref.UID != "" && x.byUID[ref.UID] == nil: // it would be released, and its driver could delete the data
		it.end(Skipped, "its claim %s/%s was deleted or not exported", ref.Namespace, ref.Name)
	case local:
		it.end(Skipped, "kelp volume import %s/%s creates it; the files were in %s on %s", ref.Namespace, ref.Name, volumedir.PathOf(pv), node)
		if pv.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimRetain {
			it.note("set its reclaim policy to Retain again")
		}
	default:
		remove(field[map[string]any](it.saved(), "spec", "claimRef"), "uid", "resourceVersion")
		it.note("it leads to the same storage as before, whose data kelp has not checked")
	}
}
