package release

import (
	"fmt"
	"slices"

	"golang.org/x/mod/semver"
	"helm.sh/helm/v4/pkg/kube"
	v1 "helm.sh/helm/v4/pkg/release/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/version"
	"k8s.io/cli-runtime/pkg/resource"
)

// Annotations of CustomResourceDefinitions.
const (
	// placeholder marks a definition that kelp has in place of the one of another project.
	placeholder = "kelp.io/placeholder"
	// bundleVersion is the release of the Gateway API that a definition is from.
	bundleVersion = "gateway.networking.k8s.io/bundle-version"
)

type definition = apiextensionsv1.CustomResourceDefinition

// keepingDefinitions is a client of Helm that leaves existing CustomResourceDefinitions alone where a
// chart could downgrade them. With server-side apply, Helm would overwrite them with those in crds/,
// although its documentation says that it skips them.
type keepingDefinitions struct{ *kube.Client }

// Create creates objects of crds/, hooks, and objects that do not exist.
func (c keepingDefinitions) Create(objects kube.ResourceList, options ...kube.ClientCreateOption) (*kube.Result, error) {
	kept, err := keptDefinitions(objects, func(installed, next definition) bool {
		_, hook := next.Annotations[v1.HookAnnotation]
		return !hook || isDowngrade(installed, next)
	})
	if objects = objects.Difference(kept); err != nil || len(objects) == 0 {
		return &kube.Result{}, err
	}
	return c.Client.Create(objects, options...)
}

// Update upgrades or adopts objects.
func (c keepingDefinitions) Update(originals, targets kube.ResourceList, options ...kube.ClientUpdateOption) (*kube.Result, error) {
	kept, err := keptDefinitions(targets, isDowngrade)
	if err != nil {
		return &kube.Result{}, err
	}
	return c.Client.Update(originals.Difference(kept), targets.Difference(kept), options...)
}

// keptDefinitions returns the definitions among the objects that exist and must stay as they are. The
// placeholders among them become ordinary definitions instead, which the chart overwrites.
func keptDefinitions(objects kube.ResourceList, keep func(installed, next definition) bool) (kept kube.ResourceList, err error) {
	for _, info := range objects {
		if info.Mapping.GroupVersionKind.GroupKind() != apiextensionsv1.Kind("CustomResourceDefinition") {
			continue
		}
		helper := resource.NewHelper(info.Client, info.Mapping).WithFieldManager(fieldManager)
		live, err := helper.Get("", info.Name)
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
		switch {
		case err != nil:
		case installed.Annotations[placeholder] != "":
			_, err = helper.Patch("", info.Name, types.MergePatchType, []byte(`{"metadata": {"annotations": {"`+placeholder+`": null}}}`), nil)
		case keep(installed, next):
			kept = append(kept, info)
		}
		if err != nil {
			return nil, fmt.Errorf("compare CustomResourceDefinition %s with the installed one: %w", info.Name, err)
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

// isDowngrade reports whether a definition is from an older release of the Gateway API than the
// installed one, or the installed one serves a newer version than all of its own.
func isDowngrade(installed, next definition) bool {
	if a, b := installed.Annotations[bundleVersion], next.Annotations[bundleVersion]; semver.IsValid(a) && semver.IsValid(b) {
		return semver.Compare(a, b) > 0
	}
	return slices.ContainsFunc(installed.Spec.Versions, func(have apiextensionsv1.CustomResourceDefinitionVersion) bool {
		return have.Served && !slices.ContainsFunc(next.Spec.Versions, func(v apiextensionsv1.CustomResourceDefinitionVersion) bool {
			return version.CompareKubeAwareVersionStrings(v.Name, have.Name) >= 0
		})
	})
}
