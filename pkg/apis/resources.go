package apis

import (
	"errors"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// The API groups. That of Helm charts is the one of k3s and RKE2.
var (
	Kelp = schema.GroupVersion{Group: "kelp.io", Version: "v1"}
	Helm = schema.GroupVersion{Group: "helm.cattle.io", Version: "v1"}
)

// The resources.
var (
	Addons           = Kelp.WithResource("addons")
	Snapshots        = Kelp.WithResource("snapshots")
	Upgrades         = Kelp.WithResource("upgrades")
	HelmCharts       = Helm.WithResource("helmcharts")
	HelmChartConfigs = Helm.WithResource("helmchartconfigs")
)

// The kinds.
const (
	AddonKind           = "Addon"
	SnapshotKind        = "Snapshot"
	UpgradeKind         = "Upgrade"
	HelmChartKind       = "HelmChart"
	HelmChartConfigKind = "HelmChartConfig"
)

// Decode converts an object of the dynamic client to its type.
func Decode[T any](o *unstructured.Unstructured) (typed T, err error) {
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &typed); err != nil {
		return typed, fmt.Errorf("decode %s %s: %w", o.GetKind(), o.GetName(), err)
	}
	return typed, nil
}

// DecodeAll converts objects of the dynamic client to their type. After an error, it still returns
// the valid ones.
func DecodeAll[T any](list []unstructured.Unstructured) (all []T, errs error) {
	for i := range list {
		if typed, err := Decode[T](&list[i]); err != nil {
			errs = errors.Join(errs, err)
		} else {
			all = append(all, typed)
		}
	}
	return all, errs
}

// Encode converts an object of the group Kelp for the dynamic client.
func Encode[T any](kind string, typed T) (*unstructured.Unstructured, error) {
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&typed)
	if err != nil {
		return nil, fmt.Errorf("encode %s: %w", strings.ToLower(kind), err)
	}
	o := &unstructured.Unstructured{Object: content}
	o.SetGroupVersionKind(Kelp.WithKind(kind))
	return o, nil
}
