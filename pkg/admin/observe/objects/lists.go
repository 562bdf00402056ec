package objects

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis"
)

// List reads one part of a Cluster.
type List struct {
	Name string
	// Timed is set if its duration tells how fast the API server is. That excludes series of requests, and custom
	// resources: the API server delays the first request for them by a second, while it fills its cache.
	Timed bool
	read  func(request) error
}

// Read sets the fields that belong to the list.
func (l List) Read(ctx context.Context, c Client, into *Cluster) error {
	return l.read(request{ctx, c, into})
}

type request struct {
	ctx context.Context
	Client
	to *Cluster
}

// MachineLists describe the machines, with their snapshots and upgrades.
var MachineLists = []List{
	{"nodes", true, func(r request) (err error) { r.to.Nodes, err = r.Nodes(r.ctx); return err }},
	{"snapshots", false, func(r request) error { return ownInto(r, &r.to.Snapshots, apis.Snapshots) }},
	{"upgrades", false, func(r request) error { return ownInto(r, &r.to.Upgrades, apis.Upgrades) }},
	{"leases", true, func(r request) error {
		return all(r, &r.to.Leases, r.Kube.CoordinationV1().Leases(metav1.NamespaceSystem))
	}},
}

// WorkloadLists have the workloads with their pods and claims.
var WorkloadLists = []List{
	{"pods", true, listPods},
	{"events", false, listEvents},
	{"persistentvolumeclaims", true, func(r request) error {
		return all(r, &r.to.Claims, r.Kube.CoreV1().PersistentVolumeClaims(r.Namespace))
	}},
	{"persistentvolumes", true, func(r request) error { return all(r, &r.to.Volumes, r.Kube.CoreV1().PersistentVolumes()) }},
	{"storageclasses", true, func(r request) error { return all(r, &r.to.Classes, r.Kube.StorageV1().StorageClasses()) }},
	{"replicasets", true, func(r request) error { return all(r, &r.to.ReplicaSets, r.Kube.AppsV1().ReplicaSets(r.Namespace)) }},
	{"deployments", true, func(r request) error { return all(r, &r.to.Deployments, r.Kube.AppsV1().Deployments(r.Namespace)) }},
	{"statefulsets", true, func(r request) error { return all(r, &r.to.StatefulSets, r.Kube.AppsV1().StatefulSets(r.Namespace)) }},
	{"daemonsets", true, func(r request) error { return all(r, &r.to.DaemonSets, r.Kube.AppsV1().DaemonSets(r.Namespace)) }},
	{"jobs", true, func(r request) error { return all(r, &r.to.Jobs, r.Kube.BatchV1().Jobs(r.Namespace)) }},
	{"cronjobs", true, func(r request) error { return all(r, &r.to.CronJobs, r.Kube.BatchV1().CronJobs(r.Namespace)) }},
}

// ServedLists have the objects that need a controller, such as Ingresses, and what serves them.
var ServedLists = []List{
	{"ingresses", true, func(r request) error { return all(r, &r.to.Ingresses, r.Kube.NetworkingV1().Ingresses("")) }},
	{"ingressclasses", true, func(r request) error { return all(r, &r.to.IngressClasses, r.Kube.NetworkingV1().IngressClasses()) }},
	{"certificates", true, func(r request) (err error) { r.to.Certificates, err = r.certificates(r.ctx); return err }},
	{"routes", false, func(r request) error { return r.readRoutes(r.ctx, r.to) }},
	{"backends", true, listServices},
	{"networkpolicies", true, func(r request) error { return all(r, &r.to.Policies, r.Kube.NetworkingV1().NetworkPolicies("")) }},
	{"horizontalpodautoscalers", true, func(r request) error {
		return all(r, &r.to.Autoscalers, r.Kube.AutoscalingV2().HorizontalPodAutoscalers(""))
	}},
	{"namespaces", true, listNamespaces},
	{"configmaps", true, listLocalPathConfigs},
	{"addons", false, func(r request) error { return ownInto(r, &r.to.Addons, apis.Addons) }},
	{"helmcharts", false, func(r request) error { return ownInto(r, &r.to.Charts, apis.HelmCharts) }},
	{"helmchartconfigs", false, func(r request) error { return ownInto(r, &r.to.ChartConfigs, apis.HelmChartConfigs) }},
}

// ControlLists have what can block requests, and the Service of the cluster DNS.
var ControlLists = []List{
	{"webhooks", false, func(r request) (err error) { r.to.Webhooks, err = r.webhooks(r.ctx); return err }},
	{"apiservices", true, func(r request) (err error) { r.to.APIServices, err = r.aggregated(r.ctx); return err }},
	{"permissions", false, func(r request) (err error) { r.to.Denied, err = r.denied(r.ctx); return err }},
	{"endpointslices", false, listDNS},
}
