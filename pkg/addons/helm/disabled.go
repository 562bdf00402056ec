package helm

import (
	"context"
	"errors"
	"fmt"

	"github.com/containerd/log"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/apis"
)

// Detach removes the finalizers of all HelmCharts, so that they can be deleted while the component is
// disabled. Their releases stay.
func (c *Controller) Detach(ctx context.Context) error {
	clients, err := connect(c.opts.Kubeconfig, func(context.Context, kubernetes.Interface) ([]string, error) { return nil, nil })
	if err != nil {
		return err
	}
	list, err := clients.dynamic.Resource(apis.HelmCharts).List(ctx, metav1.ListOptions{})
	if isNotFound(err) {
		return nil // the kind is not defined
	}
	if err != nil {
		return fmt.Errorf("list HelmCharts: %w", err)
	}
	var errs []error
	for i := range list.Items {
		chart, err := apis.Decode[apis.HelmChart](&list.Items[i])
		if err == nil {
			err = clients.setFinalizers(ctx, chart, withoutFinalizers(chart.Finalizers))
		}
		errs = append(errs, err)
	}
	if len(list.Items) > 0 {
		log.G(ctx).WithField("count", len(list.Items)).Info("stopped managing Helm charts, keeping their releases")
	}
	return errors.Join(errs...)
}
