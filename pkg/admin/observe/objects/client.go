package objects

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/pki"
)

const (
	// PageSize is the number of objects per request.
	PageSize = 500
	// These limit the memory that a large cluster takes.
	maxPods   = 10_000
	maxEvents = 20_000
)

// Client reads objects through the API server. The zero Client has no connection.
type Client struct {
	URL     string
	Kube    kubernetes.Interface
	dynamic dynamic.Interface
	config  *rest.Config

	// Namespace limits the lists of workloads. It is "" for all namespaces.
	Namespace string
	// node is set on an agent, which may read only its own Node and pods.
	node string
}

// Connect returns a client with kelp's own identity on a server, and with the identity of the node
// on an agent. It sends no request.
func Connect(cfg config.Config, server bool) (Client, error) {
	identity := pki.Kubelet
	if server {
		identity = pki.Kelp
	}
	path := pki.KubeconfigOf(cfg.Paths(), identity)
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return Client{}, fmt.Errorf("kelp has never run on this machine: %s does not exist", path)
	}
	conf, err := kubeclient.Config(path)
	if err != nil {
		return Client{}, err
	}
	c, err := For(conf)
	if !server {
		c.node = cfg.Node.Name
	}
	return c, err
}

// For returns a client with the identity of a configuration. It sends no request.
func For(conf *rest.Config) (Client, error) {
	conf.WarningHandler = rest.NoWarnings{}
	all, err := kubeclient.For(conf)
	return Client{URL: conf.Host, Kube: all.Kube, dynamic: all.Dynamic, config: conf}, err
}

// ConnectAs returns a client of a server that has only the permissions of a user, unless that is empty.
func ConnectAs(cfg config.Config, user rest.ImpersonationConfig) (Client, error) {
	conf, err := kubeclient.Config(pki.KubeconfigOf(cfg.Paths(), pki.Kelp))
	if err != nil {
		return Client{}, err
	}
	conf.Impersonate = user
	return For(conf)
}

// Config returns the server and the identity of the client.
func (c Client) Config() *rest.Config { return c.config }

// Nodes returns all nodes, or that of an agent.
func (c Client) Nodes(ctx context.Context) ([]corev1.Node, error) {
	if c.node != "" {
		n, err := c.Kube.CoreV1().Nodes().Get(ctx, c.node, metav1.GetOptions{})
		if err != nil {
			return nil, err
		}
		return []corev1.Node{*n}, nil
	}
	list, err := c.Kube.CoreV1().Nodes().List(ctx, metav1.ListOptions{ResourceVersion: "0"})
	if err != nil {
		return nil, err
	}
	return list.Items, nil
}

// Addons returns the Addon objects of all namespaces.
func (c Client) Addons(ctx context.Context) ([]apis.Addon, error) {
	return own[apis.Addon](ctx, c, apis.Addons)
}

// own returns the objects of one of kelp's own resources.
func own[T any](ctx context.Context, c Client, r schema.GroupVersionResource) ([]T, error) {
	list, err := c.custom(ctx, r)
	if err != nil {
		return nil, err
	}
	return apis.DecodeAll[T](list)
}

// custom returns the objects of a custom resource, none before its definition is applied.
func (c Client) custom(ctx context.Context, r schema.GroupVersionResource) ([]unstructured.Unstructured, error) {
	list, err := c.dynamic.Resource(r).List(ctx, metav1.ListOptions{})
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return list.Items, nil
}
