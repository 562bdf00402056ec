package apis

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// The types of the conditions of a HelmChart.
const (
	ChartReady  = "Ready"  // the release is installed as the HelmChart demands
	ChartFailed = "Failed" // as in k3s
)

// HelmChart is a release that kelp installs. Its name is that of the release.
type HelmChart struct {
	metav1.ObjectMeta `json:"metadata"`
	Spec              HelmChartSpec   `json:"spec"`
	Status            HelmChartStatus `json:"status,omitzero"`
}

// HelmChartSpec is the desired state. manifests/helm-crd.yaml describes the fields. Those about Jobs
// of k3s have no effect, and are not listed here.
type HelmChartSpec struct {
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

// HelmChartStatus is the state of a release.
type HelmChartStatus struct {
	Conditions []metav1.Condition `json:"conditions,omitempty"`
	Namespace  string             `json:"namespace,omitempty"` // of the release
	Revision   int64              `json:"revision,omitempty"`
	Version    string             `json:"version,omitempty"` // of the chart
	AppVersion string             `json:"appVersion,omitempty"`
	// Objects are those outside the namespace of the release. They stay if that is deleted, and with it
	// Helm's own list. ObjectsRevision is the last revision whose objects were added.
	Objects         []ReleaseObject `json:"objects,omitempty"`
	ObjectsRevision int64           `json:"objectsRevision,omitempty"`
}

// ReleaseObject refers to an object of a release.
type ReleaseObject struct {
	Group     string `json:"group,omitempty"`
	Version   string `json:"version"`
	Resource  string `json:"resource"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
}

// HelmChartConfig overrides values of the HelmChart with the same name.
type HelmChartConfig struct {
	metav1.ObjectMeta `json:"metadata"`
	Spec              Overrides `json:"spec"`
}

// ReleaseNamespace returns the namespace of the release.
func (c HelmChart) ReleaseNamespace() string {
	if c.Spec.TargetNamespace != "" {
		return c.Spec.TargetNamespace
	}
	return c.Namespace
}
