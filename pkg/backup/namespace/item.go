package namespace

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/backup/objects"
)

// Outcome is what a restore does with an object.
type Outcome string

// The outcomes.
const (
	Created   Outcome = "created"
	Unchanged Outcome = "unchanged" // it exists as in the snapshot
	Conflict  Outcome = "conflict"  // it exists, and differs
	Replaced  Outcome = "replaced"  // a claim that exists, and gets the data of the snapshot
	Skipped   Outcome = "skipped"
	Failed    Outcome = "failed"
)

// Result is the outcome for one object.
type Result struct {
	objects.Entry
	Outcome Outcome
	Notes   []string
	// OutlastsSnapshot is set for a claim to which the restore gives data from after the snapshot.
	OutlastsSnapshot bool
}

// item is an object of the snapshot during a restore.
type item struct {
	objects.Object
	outcome Outcome // "" while it is to be created
	notes   []string
	err     error // of the last attempt

	// mention is set if it is never created, and says why.
	mention string
	// migrated is set if it comes with all other objects of its cluster.
	migrated bool
	// omit are the values that other Services have taken.
	omit map[any]bool
	// volume is set for a claim that was bound.
	volume *volume
	// otherVolume is set for a claim that exists without that volume.
	otherVolume bool
	// liveVolume is the volume that a claim names in the cluster.
	liveVolume string
	// waits is set for a claim that was created again, and has no volume yet.
	waits bool
	// rollsBack is set for a claim whose current data is replaced.
	rollsBack bool
	// isHeld is set for a deleted claim that running pods still use.
	isHeld bool
	// isSuspended is set for a Job that must not run by itself.
	isSuspended bool
	// outlasts is set for a claim that gets data from after the snapshot.
	outlasts bool

	uid         types.UID // in the cluster, "" if it is missing
	unfinished  bool      // it lacks its owners and managers
	lacksStatus bool
}

func (it *item) note(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(it.notes, text) {
		it.notes = append(it.notes, text)
	}
}

func (it *item) end(outcome Outcome, format string, args ...any) {
	it.outcome = outcome
	it.note(format, args...)
}

// resourceOf returns the resource of an object, with the group unless it is built in.
func resourceOf(r objects.Ref) string {
	if r.Group == "" {
		return r.Resource
	}
	return r.Resource + "." + r.Group
}

func (it *item) is(resources ...string) bool { return slices.Contains(resources, resourceOf(it.Ref)) }

// Resources that several rules name.
const (
	namespaces          = "namespaces"
	claims              = "persistentvolumeclaims"
	pvs                 = "persistentvolumes"
	roleBindings        = "rolebindings"
	clusterRoleBindings = "clusterrolebindings"
	definitions         = "customresourcedefinitions.apiextensions.k8s.io"
	apiServices         = "apiservices.apiregistration.k8s.io"
	helmCharts          = "helmcharts.helm.cattle.io"
	helmChartConfigs    = "helmchartconfigs.helm.cattle.io"
)

func (it *item) isCustom() bool { return it.Group != "" && !it.is(definitions, apiServices) }

// field returns a field of an object without copying it, or the zero value.
func field[T any](o map[string]any, path ...string) T {
	found, _, _ := unstructured.NestedFieldNoCopy(o, path...)
	value, _ := found.(T)
	return value
}

// elements returns the objects in a list, without copying them.
func elements(o map[string]any, path ...string) (list []map[string]any) {
	for _, element := range field[[]any](o, path...) {
		if m, ok := element.(map[string]any); ok {
			list = append(list, m)
		}
	}
	return list
}

// saved returns the content in the snapshot.
func (it *item) saved() map[string]any { return it.Unstructured.Object }
