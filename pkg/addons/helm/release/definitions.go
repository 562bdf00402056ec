package release

import (
	"fmt"

	"helm.sh/helm/v4/pkg/kube"
	v1 "helm.sh/helm/v4/pkg/release/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/cli-runtime/pkg/resource"

	"github.com/kelp-project/kelp/pkg/internal/placeholder"
)

type definition = apiextensionsv1.CustomResourceDefinition

// keepingDefinitions is a client of Helm that leaves existing CustomResourceDefinitions alone where a
// chart could downgrade them. With server-side apply, Helm would overwrite them with those in crds/,
// although its documentation says that it skips them.
type keepingDefinitions struct{ *kube.Client }

// Create creates objects of crds/, hooks, and objects that do not exist.
func (c keepingDefinitions) Create(objects kube.ResourceList, options ...kube.ClientCreateOption) (*kube.Result, error) {
	kept, err := keptDefinitions(objects, func(installed, next definition) bool {
		if _, hook := next.Annotations[v1.HookAnnotation]; hook {
			return placeholder.IsDowngrade(installed, next)
		}
		return !placeholder.YieldsTo(installed, next)
	})
	if objects = objects.Difference(kept); err != nil || len(objects) == 0 {
		return &kube.Result{}, err
	}
	return c.Client.Create(objects, options...)
}

// Update upgrades or adopts objects.
func (c keepingDefinitions) Update(originals, targets kube.ResourceList, options ...kube.ClientUpdateOption) (*kube.Result, error) {
	kept, err := keptDefinitions(targets, placeholder.IsDowngrade)
	if err != nil {
		return &kube.Result{}, err
	}
	return c.Client.Update(originals.Difference(kept), targets.Difference(kept), options...)
}

// keptDefinitions returns the definitions among the objects that exist and must stay as they are.
func keptDefinitions(objects kube.ResourceList, keep func(installed, next definition) bool) (kept kube.ResourceList, err error) {
	for _, info := range objects {
		if info.Mapping.GroupVersionKind.GroupKind() != apiextensionsv1.Kind("CustomResourceDefinition") {
			continue
		}
		live, err := resource.NewHelper(info.Client, info.Mapping).Get("", info.Name)
		if apierrors.IsNotFound(err) {
			continue
		}
		var installed, next definition
		if err == nil {
			installed, err = asDefinition(live)
		}
		if err == nil {
			next, err = asDefinition(info.Object)
		}
		if err != nil {
			return nil, fmt.Errorf("compare CustomResourceDefinition %s with the installed one: %w", info.Name, err)
		}
		if keep(installed, next) {
			kept = append(kept, info)
		}
	}
	return kept, nil
}

func asDefinition(o runtime.Object) (d definition, err error) {
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(o)
	if err == nil {
		err = runtime.DefaultUnstructuredConverter.FromUnstructured(content, &d)
	}
	return d, err
}
