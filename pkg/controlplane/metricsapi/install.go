package metricsapi

import (
	"context"
	"fmt"
	"strings"

	"github.com/containerd/log"
	"k8s.io/apiserver/pkg/endpoints/openapi"
	genericapiserver "k8s.io/apiserver/pkg/server"
	"k8s.io/client-go/informers"
	apiregistration "k8s.io/kube-aggregator/pkg/client/informers/externalversions/apiregistration/v1"
	"k8s.io/kube-openapi/pkg/common"
	"k8s.io/kube-openapi/pkg/validation/spec"
	kubelet "k8s.io/kubernetes/pkg/kubelet/client"
	"k8s.io/metrics/pkg/apis/metrics/v1beta1"
	"sigs.k8s.io/metrics-server/pkg/api"

	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
)

// Options are the parts of the API server that the Metrics API uses.
type Options struct {
	// Informers are those of the built-in resources. The API server watches pods and nodes anyway,
	// to authorize kubelets.
	Informers informers.SharedInformerFactory
	// APIServices are the APIs that the API server offers.
	APIServices apiregistration.APIServiceInformer
	// Kubelets is how the API server connects to kubelets.
	Kubelets kubelet.KubeletClientConfig
}

// Install adds the Metrics API to the server of the built-in resources, before that is prepared.
// Kubelets are read until ctx ends.
func Install(ctx context.Context, server *genericapiserver.GenericAPIServer, opts Options) error {
	pods, nodes := opts.Informers.Core().V1().Pods().Lister(), opts.Informers.Core().V1().Nodes().Lister()
	connections, err := connectionsTo(nodes, opts.Kubelets)
	if err != nil {
		return fmt.Errorf("install Metrics API: %w", err)
	}
	k := newKubelets(nodes, func(node string) (*usage, error) {
		u, err := read(ctx, connections, node)
		if err != nil { // kelp doctor reports kubelets that the API server cannot reach
			log.G(ctx).WithError(err).WithField("node", node).Debug("failed to read usage from kubelet")
		}
		return u, err
	})
	r := &registration{services: opts.APIServices.Lister(), discovery: server.AggregatedDiscoveryGroupManager}
	// Whether the API is in the discovery depends on its APIService.
	server.AggregatedDiscoveryGroupManager = &recorder{ResourceManager: r.discovery, versions: &r.versions}
	err = api.Install(getter{pods: pods, usage: k.usage}, runningPods{pods: pods}, nodes, server, nil)
	server.AggregatedDiscoveryGroupManager = r.discovery
	if err != nil {
		return fmt.Errorf("install Metrics API: %w", err)
	}
	for _, service := range server.Handler.GoRestfulContainer.RegisteredWebServices() {
		if strings.HasPrefix(service.RootPath()+"/", "/apis/"+v1beta1.GroupName+"/") {
			service.Filter(r.filter)
		}
	}
	kubewatch.Notify(nil, opts.APIServices.Informer(), r.update)
	return nil
}

// typePrefix is the prefix of the OpenAPI names of the API's types.
const typePrefix = "io.k8s.metrics."

// DescribeTypes makes the OpenAPI specs of the API server contain the kinds of the Metrics API, which
// kubectl explain needs. The API server has the types, but not the kinds.
func DescribeTypes(v2 *common.Config, v3 *common.OpenAPIV3Config) {
	own := openapi.NewDefinitionNamer(api.Scheme)
	name := func(next func(string) (string, spec.Extensions)) func(string) (string, spec.Extensions) {
		return func(name string) (string, spec.Extensions) {
			if strings.HasPrefix(name, typePrefix) {
				return own.GetDefinitionName(name)
			}
			return next(name)
		}
	}
	v2.GetDefinitionName, v3.GetDefinitionName = name(v2.GetDefinitionName), name(v3.GetDefinitionName)
}
