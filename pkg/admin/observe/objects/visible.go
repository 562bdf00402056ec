package objects

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
)

// For returns a client with the identity of a configuration. It sends no request.
func For(conf *rest.Config) (Client, error) {
	conf.WarningHandler = rest.NoWarnings{}
	all, err := kubeclient.For(conf)
	return Client{URL: conf.Host, Kube: all.Kube, dynamic: all.Dynamic, config: conf}, err
}

// ListVisible reads the nodes and workloads that a user may list. If the user may not list the pods
// of all namespaces, it reads only the given one, and returns it.
func (c Client) ListVisible(ctx context.Context, namespace string) (all Cluster, only string) {
	if _, err := c.Kube.CoreV1().Pods("").List(ctx, metav1.ListOptions{Limit: 1}); apierrors.IsForbidden(err) {
		c.namespace = namespace
	}
	r := &requests{errs: map[string]string{}}
	r.add("nodes", func() (err error) { all.Nodes, err = c.Nodes(ctx); return err })
	c.listWorkloads(ctx, r, &all)
	r.running.Wait()
	all.Errs = r.errs
	return all, c.namespace
}
