package metrics

import (
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/component-base/metrics/legacyregistry"

	"github.com/kelp-project/kelp/pkg/apis/names"
)

// Shared is the name for metrics of the process and metrics that several components write.
const Shared = "shared"

// prefixes maps the beginning of a metric's name to its component. The first match wins: the API
// server's metrics about etcd come before those of etcd.
var prefixes = func() (list []prefix) {
	for _, c := range []struct{ component, prefixes string }{
		{names.APIServer, `aggregator_ apiextensions_ apiserver_ authenticated_ authentication_ authorization_ etcd_bookmark etcd_lease etcd_request
			field_validation_ konnectivity_ kube_apiserver_ node_authorizer_ pod_security_ serviceaccount_ watch_cache_`},
		{names.ControllerManager, `attachdetach_ clustertrustbundle_ cronjob_ daemonset_ device_taint_ endpoint_slice_ ephemeral_volume_ garbagecollector_ horizontal_pod_autoscaler_ job_
			node_collector_ node_ipam_ node_lifecycle_ persistentvolume pod_gc_ pv_collector_ replicaset_ resource_quota_ resourceclaim_ resourcepool
			retroactive_ root_ca_cert_ running_managed_ service_controller_ statefulset_ storage_count_ taint_eviction_ ttl_after_finished_
			volume_operation_`},
		{names.Scheduler, `scheduler_`},
		{names.Kubelet, `csi_ dra_ force_cleaned_ get_token_ kubelet_ plugin_manager_ prober_ reconstruct_volume_ storage_operation_ volume_manager_`},
		{names.KubeProxy, `kubeproxy_`},
		{"etcd", `etcd_ grpc_server_ os_fd_`},
		{names.Containerd, `container nri_ ttrpc_`},
	} {
		for _, p := range strings.Fields(c.prefixes) {
			list = append(list, prefix{c.component, p})
		}
	}
	return list
}()

type prefix struct{ component, prefix string }

// Components returns the valid values of ?component=.
func Components() []string {
	all := sets.New(Shared)
	for _, p := range prefixes {
		all.Insert(p.component)
	}
	return sets.List(all)
}

// componentOf returns the component that a metric belongs to.
func componentOf(metric string) string {
	for _, p := range prefixes {
		if strings.HasPrefix(metric, p.prefix) {
			return p.component
		}
	}
	return Shared
}

// upstream gathers the metrics of one component from both registries.
func upstream(component string) prometheus.Gatherer {
	return prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		families, err := prometheus.Gatherers{legacyregistry.DefaultGatherer, prometheus.DefaultGatherer}.Gather()
		return slices.DeleteFunc(families, func(f *dto.MetricFamily) bool { return componentOf(f.GetName()) != component }), err
	})
}
