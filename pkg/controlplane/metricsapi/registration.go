package metricsapi

import (
	"net/http"
	"sync/atomic"

	"github.com/emicklei/go-restful/v3"
	apidiscovery "k8s.io/api/apidiscovery/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/endpoints/discovery/aggregated"
	listers "k8s.io/kube-aggregator/pkg/client/listers/apiregistration/v1"
	"k8s.io/metrics/pkg/apis/metrics/v1beta1"
)

// serviceName is the name of the APIService of the Metrics API.
const serviceName = "v1beta1." + v1beta1.GroupName

// registration serves the API while it has an APIService without a Service.
type registration struct {
	services  listers.APIServiceLister
	discovery aggregated.ResourceManager
	versions  []apidiscovery.APIVersionDiscovery // what the discovery contains about the API
	served    atomic.Bool
}

// update adds the API to the discovery or removes it. It is not safe for concurrent use.
func (r *registration) update() {
	service, err := r.services.Get(serviceName)
	served := err == nil && service.Spec.Service == nil
	if r.served.Swap(served) == served {
		return
	}
	for _, v := range r.versions {
		version := metav1.GroupVersion{Group: v1beta1.GroupName, Version: v.Version}
		if !served {
			r.discovery.RemoveGroupVersion(version)
			continue
		}
		r.discovery.AddGroupVersion(version.Group, v)
		r.discovery.SetGroupVersionPriority(version, int(service.Spec.GroupPriorityMinimum), int(service.Spec.VersionPriority))
	}
}

// filter rejects requests while the API is not served. They arrive here even without an APIService.
func (r *registration) filter(request *restful.Request, response *restful.Response, next *restful.FilterChain) {
	if !r.served.Load() {
		http.NotFound(response, request.Request)
		return
	}
	next.ProcessFilter(request, response)
}

// recorder is a ResourceManager that stores new versions instead of adding them to the discovery.
//
// Upstream (Kubernetes 1.37) adds each group that is installed. Remove it when a group can be installed
// without that. TestControlPlane checks the discovery with and without the APIService.
type recorder struct {
	aggregated.ResourceManager
	versions *[]apidiscovery.APIVersionDiscovery
}

// AddGroupVersion stores a version.
func (r *recorder) AddGroupVersion(_ string, v apidiscovery.APIVersionDiscovery) {
	*r.versions = append(*r.versions, v)
}
