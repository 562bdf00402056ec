package helm

import (
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"github.com/kelp-project/kelp/pkg/addons/helm/release"
	"github.com/kelp-project/kelp/pkg/apis"
)

var secretsResource = schema.GroupVersionResource{Version: "v1", Resource: "secrets"}

// read reads a HelmChart or a HelmChartConfig.
func read[T any](ctx context.Context, client dynamic.Interface, resource schema.GroupVersionResource, key types.NamespacedName) (typed T, err error) {
	o, err := client.Resource(resource).Namespace(key.Namespace).Get(ctx, key.Name, metav1.GetOptions{})
	if err != nil {
		return typed, fmt.Errorf("read %s %s: %w", resource.Resource, key, err)
	}
	return apis.Decode[T](o)
}

// objectsAs converts objects between the status of a HelmChart and the process that runs Helm.
func objectsAs[To, From apis.ReleaseObject | release.Object](list []From) (converted []To) {
	for _, o := range list {
		converted = append(converted, To(o))
	}
	return converted
}

// withObjects returns the objects of a status together with others.
func withObjects(s apis.HelmChartStatus, others []release.Object) []apis.ReleaseObject {
	return objectsAs[apis.ReleaseObject](release.Union(objectsAs[release.Object](s.Objects), others))
}
