package release

import (
	"fmt"
	"log/slog"

	"helm.sh/helm/v4/pkg/action"
	"helm.sh/helm/v4/pkg/kube"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/discovery/cached/memory"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/restmapper"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
)

// client gives Helm access to the cluster. It has no files, unlike that of the helm command.
type client struct {
	config    *rest.Config
	namespace string
	discovery discovery.CachedDiscoveryInterface
	mapper    *restmapper.DeferredDiscoveryRESTMapper
}

var _ genericclioptions.RESTClientGetter = (*client)(nil)

// cluster has the clients for an operation.
type cluster struct {
	helm      *action.Configuration
	kube      kubernetes.Interface
	metadata  metadata.Interface
	discovery discovery.DiscoveryInterface
}

// connect returns the clients for the releases of a namespace.
func connect(kubeconfig, namespace string) (*cluster, error) {
	kube.ManagedFieldsManager = fieldManager
	config, err := kubeclient.Config(kubeconfig)
	if err != nil {
		return nil, err
	}
	config.UserAgent = "kelp-helm"
	config.WarningHandler = rest.NoWarnings{} // about deprecated fields in charts
	disc, err := discovery.NewDiscoveryClientForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("create discovery client: %w", err)
	}
	c := &client{config: config, namespace: namespace, discovery: memory.NewMemCacheClient(disc)}
	c.mapper = restmapper.NewDeferredDiscoveryRESTMapper(c.discovery)
	cfg := action.NewConfiguration(action.ConfigurationSetLogger(slog.DiscardHandler))
	if err := cfg.Init(c, namespace, "secrets"); err != nil {
		return nil, fmt.Errorf("configure Helm: %w", err)
	}
	stock, ok := cfg.KubeClient.(*kube.Client)
	if !ok {
		return nil, fmt.Errorf("configure Helm: unexpected type of client %T", cfg.KubeClient)
	}
	cfg.KubeClient, cfg.Releases.MaxHistory = keepingDefinitions{stock}, maxHistory
	all, err := kubeclient.For(config)
	if err != nil {
		return nil, err
	}
	return &cluster{helm: cfg, kube: all.Kube, metadata: all.Metadata, discovery: c.discovery}, nil
}

// ToRESTConfig returns the configuration of clients.
func (c *client) ToRESTConfig() (*rest.Config, error) { return rest.CopyConfig(c.config), nil }

// ToDiscoveryClient returns the client that knows the kinds of the cluster.
func (c *client) ToDiscoveryClient() (discovery.CachedDiscoveryInterface, error) {
	return c.discovery, nil
}

// ToRESTMapper returns the mapping from kinds to resources, which Helm resets after it has created
// CustomResourceDefinitions.
func (c *client) ToRESTMapper() (meta.RESTMapper, error) { return c.mapper, nil }

// ToRawKubeConfigLoader returns a configuration that contains only the namespace.
func (c *client) ToRawKubeConfigLoader() clientcmd.ClientConfig {
	return clientcmd.NewDefaultClientConfig(*clientcmdapi.NewConfig(), &clientcmd.ConfigOverrides{Context: clientcmdapi.Context{Namespace: c.namespace}})
}
