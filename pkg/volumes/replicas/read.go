package replicas

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/volumes/internal/together"
)

// Read returns the objects of a namespace that Check needs.
func Read(ctx context.Context, kube kubernetes.Interface, namespace string) ([]runtime.Object, error) {
	objects, err := together.Read(ctx, kube, namespace)
	if err != nil {
		return nil, err
	}
	objects = slices.DeleteFunc(objects, isPodWithoutClaims) // their owners can be many
	claims, err := kube.CoreV1().PersistentVolumeClaims(namespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list PersistentVolumeClaims: %w", err)
	}
	for i := range claims.Items {
		objects = append(objects, &claims.Items[i])
	}
	withOwners, err := addCustomOwners(ctx, kube.Discovery(), namespace, objects)
	if err != nil {
		// The webhook of a stopped operator must not prevent a restore. Without any owners, Check finds more replicas.
		return objects, ctx.Err()
	}
	return withOwners, nil
}

func isPodWithoutClaims(object runtime.Object) bool {
	pod, isPod := object.(*corev1.Pod)
	return isPod && len(together.ClaimsIn(pod.Namespace, pod.Spec)) == 0
}

// addCustomOwners returns the objects with the custom resources that own them, directly or through each other.
func addCustomOwners(ctx context.Context, api discovery.DiscoveryInterface, namespace string, objects []runtime.Object) ([]runtime.Object, error) {
	objects = slices.Clone(objects)
	seen := map[ownerName]bool{}
	for i := 0; i < len(objects); i++ {
		for _, ref := range objects[i].(metav1.Object).GetOwnerReferences() {
			name := ownerName{kindOf(ref), ref.Name}
			if seen[name] || !isCustom(name.kind) {
				continue
			}
			seen[name] = true
			owner, err := readOwner(ctx, api, namespace, ref)
			if apierrors.IsNotFound(err) {
				continue
			}
			if err != nil {
				return nil, err
			}
			objects = append(objects, owner)
		}
	}
	return objects, nil
}

func readOwner(ctx context.Context, api discovery.DiscoveryInterface, namespace string, ref metav1.OwnerReference) (*metav1.PartialObjectMetadata, error) {
	list, err := api.ServerResourcesForGroupVersion(ref.APIVersion)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(list.APIResources, func(r metav1.APIResource) bool { return r.Kind == ref.Kind && !strings.Contains(r.Name, "/") })
	if i < 0 {
		return nil, fmt.Errorf("%s has no kind %s", ref.APIVersion, ref.Kind)
	}
	resource := list.APIResources[i]
	request := api.RESTClient().Get().AbsPath("/apis", ref.APIVersion).SetHeader("Accept", runtime.ContentTypeJSON)
	body, err := request.NamespaceIfScoped(namespace, resource.Namespaced).Resource(resource.Name).Name(ref.Name).DoRaw(ctx)
	if err != nil {
		return nil, err
	}
	owner := &metav1.PartialObjectMetadata{}
	return owner, json.Unmarshal(body, owner)
}
