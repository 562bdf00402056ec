package helm

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/metadata"

	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/peer"
)

// fieldManager owns the status and finalizer of HelmCharts.
const fieldManager = "kelp-helm"

// connection has the clients of the API server.
type connection struct {
	kube     kubernetes.Interface
	dynamic  dynamic.Interface
	metadata metadata.Interface
	servers  *peer.Nodes
}

func connect(kubeconfig string, servers func(context.Context, kubernetes.Interface) ([]string, error)) (*connection, error) {
	all, err := kubeclient.Connect(kubeconfig, fieldManager)
	if err != nil {
		return nil, err
	}
	c := &connection{kube: all.Kube, dynamic: all.Dynamic, metadata: all.Metadata}
	c.servers, err = peer.NewNodes(all.Config, func(ctx context.Context) ([]string, error) { return servers(ctx, c.kube) })
	return c, err
}

// namespaceReader reads what a HelmChart refers to. It implements reader.
type namespaceReader struct {
	ctx       context.Context //nolint:containedctx // lives as long as one call of desired
	client    kubernetes.Interface
	namespace string
}

func (r namespaceReader) secret(name string) (map[string][]byte, error) {
	s, err := r.client.CoreV1().Secrets(r.namespace).Get(r.ctx, name, metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	return s.Data, nil
}

func (r namespaceReader) configMap(name string) (map[string]string, error) {
	m, err := r.client.CoreV1().ConfigMaps(r.namespace).Get(r.ctx, name, metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	return m.Data, nil
}

func isNotFound(err error) bool { return apierrors.IsNotFound(err) }
