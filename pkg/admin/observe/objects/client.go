package objects

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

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
	// maxPods limits the memory that a large cluster takes.
	maxPods = 10_000
)

// Client reads objects through the API server. The zero Client has no connection.
type Client struct {
	URL     string
	Kube    kubernetes.Interface
	dynamic dynamic.Interface
	config  *rest.Config

	namespace string // of workloads, "" for all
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
	return For(conf)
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

// Nodes returns all nodes.
func (c Client) Nodes(ctx context.Context) ([]corev1.Node, error) {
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

func (c Client) pods(ctx context.Context, opts metav1.ListOptions) ([]corev1.Pod, error) {
	var all []corev1.Pod
	opts.Limit = PageSize
	for {
		list, err := c.Kube.CoreV1().Pods(c.namespace).List(ctx, opts)
		if err != nil {
			return all, err
		}
		// The leader reports the faults of holders as those of their claims.
		all = append(all, slices.DeleteFunc(list.Items, func(p corev1.Pod) bool { return apis.IsImageHolder(&p) })...)
		if opts.Continue = list.Continue; opts.Continue == "" {
			return all, nil
		}
		if len(all) >= maxPods {
			return all, fmt.Errorf("only the first %d were read", len(all))
		}
	}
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
