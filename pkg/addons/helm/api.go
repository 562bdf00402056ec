package helm

import (
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"github.com/kelp-project/kelp/pkg/addons/helm/release"
)

// The resources of HelmCharts and HelmChartConfigs.
var (
	group           = schema.GroupVersion{Group: "helm.cattle.io", Version: "v1"}
	chartResource   = group.WithResource("helmcharts")
	configResource  = group.WithResource("helmchartconfigs")
	secretsResource = schema.GroupVersionResource{Version: "v1", Resource: "secrets"}
)

// Chart is a HelmChart: a release that kelp installs. Its name is that of the release.
type Chart struct {
	metav1.ObjectMeta `json:"metadata"`
	Spec              ChartSpec   `json:"spec"`
	Status            ChartStatus `json:"status,omitzero"`
}

// ChartSpec is the desired state. manifests/helm-crd.yaml describes the fields. Those about Jobs of
// k3s have no effect, and are not listed here.
type ChartSpec struct {
	Overrides `json:",inline"`

	Chart        string `json:"chart,omitempty"`
	ChartContent string `json:"chartContent,omitempty"` // archive in base64
	Version      string `json:"version,omitempty"`
	Repo         string `json:"repo,omitempty"`

	TargetNamespace string         `json:"targetNamespace,omitempty"`
	CreateNamespace bool           `json:"createNamespace,omitempty"`
	TakeOwnership   bool           `json:"takeOwnership,omitempty"`
	Set             map[string]any `json:"set,omitempty"`
	Timeout         string         `json:"timeout,omitempty"`
	BackOffLimit    *int64         `json:"backOffLimit,omitempty"`
	HelmVersion     string         `json:"helmVersion,omitempty"`
	Driver          string         `json:"driver,omitempty"`

	RepoCA                string     `json:"repoCA,omitempty"`
	RepoCAConfigMap       *Reference `json:"repoCAConfigMap,omitempty"`
	AuthSecret            *Reference `json:"authSecret,omitempty"`
	AuthPassCredentials   bool       `json:"authPassCredentials,omitempty"`
	DockerRegistrySecret  *Reference `json:"dockerRegistrySecret,omitempty"`
	InsecureSkipTLSVerify bool       `json:"insecureSkipTLSVerify,omitempty"`
	PlainHTTP             bool       `json:"plainHTTP,omitempty"`
}

// Overrides are the fields that a HelmChartConfig has, too.
type Overrides struct {
	Values         map[string]any `json:"values,omitempty"`
	ValuesContent  string         `json:"valuesContent,omitempty"`
	ValuesSecrets  []SecretKeys   `json:"valuesSecrets,omitempty"`
	FailurePolicy  string         `json:"failurePolicy,omitempty"`
	ServerSide     any            `json:"serverSide,omitempty"` // true, false or auto, also as a boolean
	ForceConflicts *bool          `json:"forceConflicts,omitempty"`
}

// SecretKeys are keys of a Secret that contain values.
type SecretKeys struct {
	Name string   `json:"name"`
	Keys []string `json:"keys,omitempty"`
	// IgnoreUpdates is set if the Secret need not exist, and its changes do not upgrade the release.
	IgnoreUpdates bool `json:"ignoreUpdates,omitempty"`
}

// Reference refers to an object in the same namespace.
type Reference struct {
	Name string `json:"name"`
}

// ChartStatus is the state of a release.
type ChartStatus struct {
	Conditions []metav1.Condition `json:"conditions,omitempty"`
	Namespace  string             `json:"namespace,omitempty"` // of the release
	Revision   int64              `json:"revision,omitempty"`
	Version    string             `json:"version,omitempty"` // of the chart
	AppVersion string             `json:"appVersion,omitempty"`
	// Objects are those outside the namespace of the release. They stay if that is deleted, and with it
	// Helm's own list. ObjectsRevision is the last revision whose objects were added.
	Objects         []release.Object `json:"objects,omitempty"`
	ObjectsRevision int64            `json:"objectsRevision,omitempty"`
}

// Config is a HelmChartConfig: it overrides values of the HelmChart with the same name.
type Config struct {
	metav1.ObjectMeta `json:"metadata"`
	Spec              Overrides `json:"spec"`
}

// namespace returns the namespace of the release.
func (c Chart) namespace() string {
	if c.Spec.TargetNamespace != "" {
		return c.Spec.TargetNamespace
	}
	return c.Namespace
}

// read reads an object into a Chart or Config.
func read(ctx context.Context, client dynamic.Interface, resource schema.GroupVersionResource, key types.NamespacedName, into any) error {
	o, err := client.Resource(resource).Namespace(key.Namespace).Get(ctx, key.Name, metav1.GetOptions{})
	if err != nil {
		return fmt.Errorf("read %s %s: %w", resource.Resource, key, err)
	}
	return convert(o, into)
}

func convert(o *unstructured.Unstructured, into any) error {
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, into); err != nil {
		return fmt.Errorf("decode %s %s: %w", o.GetKind(), o.GetName(), err)
	}
	return nil
}
