package apiserver

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/kubernetes/pkg/apis/apps"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"github.com/kelp-project/kelp/pkg/internal/fieldowner"
)

// The limits that kelp sets stand in for the defaults, so a later manifest must have the effect that it would
// have on the defaults. No field manager owns them. That tells them from the same values of a user, and lets
// server-side apply set other values without a conflict.

var (
	defaultLimits   = apps.RollingUpdateDeployment{MaxSurge: intstr.FromString("25%"), MaxUnavailable: intstr.FromString("25%")}
	stopFirstLimits = apps.RollingUpdateDeployment{MaxSurge: intstr.FromInt32(0), MaxUnavailable: intstr.FromInt32(1)}
)

// The names of the limits in a manifest.
const (
	maxSurge       = "maxSurge"
	maxUnavailable = "maxUnavailable"
)

// limitsOf returns the zero value for a Deployment without a rolling update.
func limitsOf(d *apps.Deployment) apps.RollingUpdateDeployment {
	if d.Spec.Strategy.Type != apps.RollingUpdateDeploymentStrategyType || d.Spec.Strategy.RollingUpdate == nil {
		return apps.RollingUpdateDeployment{}
	}
	return *d.Spec.Strategy.RollingUpdate
}

// adapt sets stopFirstLimits, and takes both fields from their managers.
func adapt(d *apps.Deployment) error {
	*d.Spec.Strategy.RollingUpdate = stopFirstLimits
	limits := fieldpath.NewSet(
		fieldpath.MakePathOrDie("spec", "strategy", "rollingUpdate", maxSurge),
		fieldpath.MakePathOrDie("spec", "strategy", "rollingUpdate", maxUnavailable),
	)
	var entries []metav1.ManagedFieldsEntry
	for _, entry := range d.ManagedFields {
		var owned fieldpath.Set
		if entry.FieldsV1 == nil || owned.FromJSON(bytes.NewReader(entry.FieldsV1.GetRawBytes())) != nil {
			entries = append(entries, entry) // the API server judges it
			continue
		}
		rest := owned.Difference(limits)
		if rest.Empty() {
			continue
		}
		text, err := rest.ToJSON()
		if err != nil {
			return fmt.Errorf("encode fields of manager %s: %w", entry.Manager, err)
		}
		entry.FieldsV1 = metav1.NewFieldsV1(string(text))
		entries = append(entries, entry)
	}
	d.ManagedFields = entries
	return nil
}

// isAdapted reports whether kelp has set the limits of a Deployment.
func isAdapted(d *apps.Deployment) bool {
	tracksOwners := len(d.ManagedFields) > 0
	return tracksOwners && limitsOf(d) == stopFirstLimits && !statesLimit(d, maxSurge) && !statesLimit(d, maxUnavailable)
}

// restoreDefaults resets the limits that kelp has set, and that an update has left alone.
func restoreDefaults(d *apps.Deployment) {
	limits := d.Spec.Strategy.RollingUpdate
	if limits == nil || d.Spec.Strategy.Type != apps.RollingUpdateDeploymentStrategyType {
		return
	}
	leftSurge := limits.MaxSurge == stopFirstLimits.MaxSurge && !statesLimit(d, maxSurge)
	leftUnavailable := limits.MaxUnavailable == stopFirstLimits.MaxUnavailable && !statesLimit(d, maxUnavailable)
	// A patch that changes one limit may also have named the other one with its present value, which leaves no
	// trace. So that value stays, unless the manifest is known, or the pair makes no sense.
	if leftSurge {
		wouldBeInvalid := limits.MaxUnavailable.String() == "0" || limits.MaxUnavailable.String() == "0%"
		if leftUnavailable || wouldBeInvalid || limits.MaxUnavailable == defaultLimits.MaxUnavailable || isApplied(d, maxUnavailable) {
			limits.MaxSurge = defaultLimits.MaxSurge
		}
	}
	if leftUnavailable && (limits.MaxSurge == defaultLimits.MaxSurge || isApplied(d, maxSurge)) {
		limits.MaxUnavailable = defaultLimits.MaxUnavailable
	}
}

// dropLimitsOfRecreate lets server-side apply change the type to Recreate. It keeps limits that the manifest
// never had, and the API server would reject them.
func dropLimitsOfRecreate(d, old *apps.Deployment) {
	strategy := &d.Spec.Strategy
	if strategy.Type != apps.RecreateDeploymentStrategyType || strategy.RollingUpdate == nil {
		return
	}
	wereImplicit := isAdapted(old) || limitsOf(old) == defaultLimits
	if wereImplicit && *strategy.RollingUpdate == limitsOf(old) {
		strategy.RollingUpdate = nil
	}
}

// statesLimit reports whether a user has given a limit its value.
func statesLimit(d *apps.Deployment, name string) bool {
	return len(ownersOfLimit(d, name)) > 0 || isApplied(d, name)
}

func ownersOfLimit(d metav1.Object, name string) []string {
	return fieldowner.Of(d, "f:spec", "f:strategy", "f:rollingUpdate", "f:"+name)
}

// isApplied reports whether a limit has its value from a manifest of server-side apply or kubectl apply.
func isApplied(d *apps.Deployment, name string) bool {
	applies := slices.DeleteFunc(slices.Clone(d.ManagedFields), func(e metav1.ManagedFieldsEntry) bool {
		return e.Operation != metav1.ManagedFieldsOperationApply
	})
	if len(ownersOfLimit(&metav1.ObjectMeta{ManagedFields: applies}, name)) > 0 {
		return true
	}
	var last appsv1.Deployment
	if json.Unmarshal([]byte(d.Annotations[corev1.LastAppliedConfigAnnotation]), &last) != nil || last.Spec.Strategy.RollingUpdate == nil {
		return false
	}
	applied, live := last.Spec.Strategy.RollingUpdate.MaxSurge, limitsOf(d).MaxSurge
	if name == maxUnavailable {
		applied, live = last.Spec.Strategy.RollingUpdate.MaxUnavailable, limitsOf(d).MaxUnavailable
	}
	return applied != nil && *applied == live
}
