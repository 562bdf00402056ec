package objects

import (
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// Cluster contains the objects that were read. An agent can read only its own node and the pods on
// it.
type Cluster struct {
	Nodes        []corev1.Node
	Pods         []corev1.Pod
	Events       []corev1.Event // warnings and preemptions
	Claims       []corev1.PersistentVolumeClaim
	Volumes      []corev1.PersistentVolume
	Classes      []storagev1.StorageClass
	Deployments  []appsv1.Deployment
	ReplicaSets  []appsv1.ReplicaSet
	StatefulSets []appsv1.StatefulSet
	DaemonSets   []appsv1.DaemonSet
	Jobs         []batchv1.Job
	CronJobs     []batchv1.CronJob
	Autoscalers  []autoscalingv2.HorizontalPodAutoscaler
	Namespaces   []corev1.Namespace
	Leases       []coordinationv1.Lease // in kube-system
	DNS          *corev1.Service        // nil if it does not exist
	DNSSlices    []discoveryv1.EndpointSlice
	// LoadBalancers are the Services of type LoadBalancer.
	LoadBalancers  []corev1.Service
	Ingresses      []networkingv1.Ingress
	IngressClasses []networkingv1.IngressClass
	Certificates   []Certificate // for host names of the gateway
	Routes         []RouteProblem
	SiteSettings   []RouteProblem // also those without problems
	Websites       []Website
	TLSSecrets     []SiteCertificate // of users
	Services       []corev1.Service
	Policies       []networkingv1.NetworkPolicy
	ChartConfigs   []apis.HelmChartConfig
	Webhooks       []Webhook
	APIServices    []unstructured.Unstructured // of aggregated APIs
	Addons         []apis.Addon
	Charts         []apis.HelmChart
	Snapshots      []apis.Snapshot
	Upgrades       []apis.Upgrade
	// OtherSites are the Gateways, their routes and the IngressRoutes, of all classes.
	OtherSites []unstructured.Unstructured
	// CustomSlices are the EndpointSlices that do not come from the selector of a Service.
	CustomSlices []discoveryv1.EndpointSlice
	// LocalPathConfigs are the ConfigMaps with the settings of local-path-provisioner.
	LocalPathConfigs []corev1.ConfigMap
	// GatewayNamespace has one item if the gateway is deployed.
	GatewayNamespace []corev1.Namespace
	// Sites lists, by node, the routes with a backend that runs only there.
	Sites map[string][]string
	// Keys has the ConfigMaps and Secrets that were read, because pods refer to them.
	Keys map[Name]Keys
	// History is read only for the doctor, and for the namespaces of applications that fail.
	History History
	// Denied lists required permissions that control plane users lack, by user.
	Denied map[string][]string
	// Tunnels contains, by node, why the API server cannot reach the kubelet, or "" if it can.
	Tunnels map[string]string
	// Errs contains the errors of the sources that could not be read, by their names.
	Errs map[string]string
}

// RouteProblem is what does not work in an Ingress or a route of the gateway.
type RouteProblem struct {
	Kind, Namespace, Name string
	Group                 string // can be empty
	Failing               bool   // some or all requests are rejected
	Problems              []string
	Unresolved            []routing.Reference
}
