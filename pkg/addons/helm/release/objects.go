package release

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"helm.sh/helm/v4/pkg/kube"
	v1 "helm.sh/helm/v4/pkg/release/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/metadata"
)

// The annotations with which Helm marks the objects of a release.
const (
	releaseNameAnnotation      = "meta.helm.sh/release-name"
	releaseNamespaceAnnotation = "meta.helm.sh/release-namespace"
)

// Object refers to an object of a release.
type Object struct {
	Group     string `json:"group,omitempty"`
	Version   string `json:"version"`
	Resource  string `json:"resource"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
}

// String returns the resource and name, as kubectl takes them, and the namespace.
func (o Object) String() string {
	return strings.TrimSuffix(o.Resource+"."+o.Group, ".") + " " + strings.TrimPrefix(o.Namespace+"/"+o.Name, "/")
}

func (o Object) in(client metadata.Interface) metadata.ResourceInterface {
	return client.Resource(schema.GroupVersionResource{Group: o.Group, Version: o.Version, Resource: o.Resource}).Namespace(o.Namespace)
}

// Union returns each object of the lists once. Of several versions it takes the last.
func Union(lists ...[]Object) (all []Object) {
	index := map[string]int{}
	for _, o := range slices.Concat(lists...) {
		if i, found := index[o.String()]; found {
			all[i] = o
			continue
		}
		index[o.String()], all = len(all), append(all, o)
	}
	return all
}

// inEffect returns the revisions whose objects can exist: the newest one that was deployed, and all
// that failed.
func inEffect(history []*v1.Release) (list []*v1.Release) {
	for i, rel := range history {
		if revisionOf(rel).worked() && slices.ContainsFunc(history[i+1:], func(later *v1.Release) bool { return revisionOf(later).worked() }) {
			continue
		}
		list = append(list, rel)
	}
	return list
}

// objectsOf returns the objects that the revisions in effect can have created.
func objectsOf(client kube.Interface, history []*v1.Release) (all []Object) {
	for _, rel := range inEffect(history) {
		// The result lacks only objects that are invalid or of unknown kinds, which cannot exist.
		infos, _ := client.Build(strings.NewReader(rel.Manifest), false)
		for _, info := range infos {
			r := info.Mapping.Resource
			all = append(all, Object{Group: r.Group, Version: r.Version, Resource: r.Resource, Namespace: info.Namespace, Name: info.Name})
		}
	}
	return Union(all)
}

// owned returns the metadata of an object, or nil if it does not exist or does not belong to the release.
func (r Request) owned(ctx context.Context, client metadata.Interface, o Object) (*metav1.PartialObjectMetadata, error) {
	m, err := o.in(client).Get(ctx, o.Name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("read %s: %w", o, err)
	case m.Annotations[releaseNameAnnotation] != r.Name || m.Annotations[releaseNamespaceAnnotation] != r.Namespace:
		return nil, nil
	}
	return m, nil
}

// deleteLeftovers deletes the objects that still belong to the release, except for those that helm
// uninstall keeps. Helm knows only those of the last revision, and none if the namespace was deleted.
func (r Request) deleteLeftovers(ctx context.Context, client metadata.Interface, objects []Object) error {
	var errs []error
	background := metav1.DeletePropagationBackground
	for _, o := range slices.Backward(objects) {
		m, err := r.owned(ctx, client, o)
		if m != nil && !strings.EqualFold(strings.TrimSpace(m.Annotations[kube.ResourcePolicyAnno]), kube.KeepPolicy) {
			err = o.in(client).Delete(ctx, o.Name, metav1.DeleteOptions{Preconditions: &metav1.Preconditions{UID: &m.UID}, PropagationPolicy: &background})
		}
		if err != nil && !apierrors.IsNotFound(err) {
			errs = append(errs, fmt.Errorf("delete %s: %w", o, err))
		}
	}
	return errors.Join(errs...)
}
