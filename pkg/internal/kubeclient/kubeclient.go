// Package kubeclient creates the API clients of kelp's own components.
package kubeclient

import (
	"fmt"

	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/kelp-project/kelp/pkg/internal/watchhealth"
)

// Config returns the client configuration of a kubeconfig, without a rate limit: the API server has
// its own. Its watches report their failures to the component whose context they have.
func Config(kubeconfig string) (*rest.Config, error) {
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		return nil, fmt.Errorf("read kubeconfig %s: %w", kubeconfig, err)
	}
	config.QPS = -1
	config.Wrap(watchhealth.Transport)
	return config, nil
}

// New returns a client that reaches the API server with a kubeconfig.
func New(kubeconfig string) (kubernetes.Interface, error) {
	config, err := Config(kubeconfig)
	if err != nil {
		return nil, err
	}
	return kubernetes.NewForConfig(config)
}

// Set contains the clients for one configuration.
type Set struct {
	Config   *rest.Config
	Kube     kubernetes.Interface // for the built-in resources
	Dynamic  dynamic.Interface    // for all others
	Metadata metadata.Interface
}

// Connect returns the clients of a component. The API server logs the user agent, and names the
// manager of fields after it.
func Connect(kubeconfig, userAgent string) (Set, error) {
	config, err := Config(kubeconfig)
	if err != nil {
		return Set{}, err
	}
	config.UserAgent = userAgent
	return For(config)
}

// For returns the clients for a configuration that the caller has changed, or got from upstream.
func For(config *rest.Config) (Set, error) {
	s := Set{Config: config}
	var err error
	if s.Kube, err = kubernetes.NewForConfig(config); err == nil {
		s.Dynamic, err = dynamic.NewForConfig(config)
	}
	if err == nil {
		s.Metadata, err = metadata.NewForConfig(config)
	}
	if err != nil {
		return Set{}, fmt.Errorf("create API client: %w", err)
	}
	return s, nil
}
