// Package kubeclient creates Kubernetes clients from kubeconfigs.
package kubeclient

import (
	"fmt"

	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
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

// Both returns a client for the built-in resources, and one for all others.
func Both(config *rest.Config) (kubernetes.Interface, dynamic.Interface, error) {
	kube, err := kubernetes.NewForConfig(config)
	if err != nil {
		return nil, nil, fmt.Errorf("create client: %w", err)
	}
	others, err := dynamic.NewForConfig(config)
	return kube, others, err
}
