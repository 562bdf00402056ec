package objects

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/yaml"
)

// ReadExport returns the objects in one or more outputs of kubectl get, as JSON or YAML.
func ReadExport(r io.Reader) ([]Object, error) {
	var all []unstructured.Unstructured
	for decoder := yaml.NewYAMLOrJSONDecoder(r, 4096); ; {
		var list unstructured.UnstructuredList
		if err := decoder.Decode(&list); errors.Is(err, io.EOF) {
			return withRefs(all)
		} else if err != nil {
			return nil, errors.New("it is incomplete, or has no Kubernetes objects") // the cause can quote Secrets
		}
		if all = append(all, list.Items...); list.Object != nil && !strings.HasSuffix(list.GetKind(), "List") {
			all = append(all, unstructured.Unstructured{Object: list.Object})
		}
	}
}

func withRefs(all []unstructured.Unstructured) (list []Object, _ error) {
	plurals := map[schema.GroupKind]string{
		{Group: "apiextensions.k8s.io", Kind: "CustomResourceDefinition"}: "customresourcedefinitions",
		{Group: "apiregistration.k8s.io", Kind: "APIService"}:             "apiservices",
	}
	for _, o := range all {
		if kind, _, _ := unstructured.NestedString(o.Object, "spec", "names", "kind"); o.GetKind() == "CustomResourceDefinition" {
			plural, group, _ := strings.Cut(o.GetName(), ".")
			plurals[schema.GroupKind{Group: group, Kind: kind}] = plural
		}
	}
	for _, o := range all {
		kind := o.GroupVersionKind()
		if o.GetUID() == "" {
			return nil, fmt.Errorf("%s %q has no UID, so it is not from a cluster", kind.Kind, o.GetName())
		}
		guess, _ := meta.UnsafeGuessKindToResource(kind)
		ref := Ref{Resource: cmp.Or(plurals[kind.GroupKind()], guess.Resource), Namespace: o.GetNamespace(), Name: o.GetName()}
		foreign := strings.Contains(kind.Group, ".") && !strings.HasSuffix(kind.Group, ".k8s.io")
		if foreign || plurals[kind.GroupKind()] != "" {
			ref.Group = kind.Group
		}
		list = append(list, Object{Ref: ref, Unstructured: &o})
	}
	if len(list) == 0 {
		return nil, errors.New("it has no objects")
	}
	return list, nil
}
