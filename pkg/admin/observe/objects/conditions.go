package objects

import (
	"context"
	"maps"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// reconciled has the resources of add-ons whose condition Ready says whether they do their work, by API group.
var reconciled = map[string][]string{
	"kustomize.toolkit.fluxcd.io": {"kustomizations"},
	"helm.toolkit.fluxcd.io":      {"helmreleases"},
	"source.toolkit.fluxcd.io":    {"gitrepositories", "ocirepositories", "helmrepositories", "buckets"},
	"cert-manager.io":             {"certificates", "issuers", "clusterissuers"},
}

// Unready is an object of an add-on that is not suspended, and whose condition Ready is not true.
type Unready struct {
	Name
	// Resource is how kubectl names its kind.
	Resource string
	Ready    metav1.Condition
	Silenced bool
}

// ListUnready returns such objects. An add-on that is not installed costs one request.
func (c Client) ListUnready(ctx context.Context) (list []Unready, _ error) {
	for _, group := range slices.Sorted(maps.Keys(reconciled)) {
		var served metav1.APIGroup
		err := c.Kube.Discovery().RESTClient().Get().AbsPath("/apis", group).Do(ctx).Into(&served)
		if err != nil && !apierrors.IsNotFound(err) {
			return list, err
		}
		for _, resource := range reconciled[group] {
			found, err := c.inFirstVersion(ctx, served, resource)
			if err != nil {
				return list, err
			}
			for i := range found {
				if o, isUnready := unreadyOf(&found[i], resource+"."+group); isUnready {
					list = append(list, o)
				}
			}
		}
	}
	return list, nil
}

// inFirstVersion lists a resource. The kinds of one group can have different versions.
func (c Client) inFirstVersion(ctx context.Context, group metav1.APIGroup, resource string) ([]unstructured.Unstructured, error) {
	for _, v := range group.Versions {
		found, err := c.custom(ctx, schema.GroupVersionResource{Group: group.Name, Version: v.Version, Resource: resource})
		if err != nil || found != nil {
			return found, err
		}
	}
	return nil, nil
}

func unreadyOf(o *unstructured.Unstructured, resource string) (_ Unready, isUnready bool) {
	var parts struct {
		Spec struct {
			Suspend bool `json:"suspend"`
		} `json:"spec"`
		Status struct {
			Conditions []metav1.Condition `json:"conditions"`
		} `json:"status"`
	}
	err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &parts)
	ready := meta.FindStatusCondition(parts.Status.Conditions, "Ready")
	if err != nil || parts.Spec.Suspend || ready == nil || ready.Status == metav1.ConditionTrue {
		return Unready{}, false
	}
	return Unready{Name: NameOf(o.GetKind(), o), Resource: resource, Ready: *ready, Silenced: Silenced(o)}, true
}
