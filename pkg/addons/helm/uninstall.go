package helm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/addons/helm/release"
	"github.com/kelp-project/kelp/pkg/apis"
)

// uninstall uninstalls the release of a deleted HelmChart, and lets the API server remove the object.
func (c *Controller) uninstall(ctx context.Context, chart apis.HelmChart) error {
	if !slices.Contains(chart.Finalizers, finalizer) && !slices.Contains(chart.Finalizers, finalizerK3s) {
		return nil
	}
	namespace := cmp.Or(chart.Status.Namespace, chart.ReleaseNamespace())
	other, err := c.otherOwner(ctx, chart, namespace)
	if err != nil {
		return err
	}
	if other != "" {
		c.event(ctx, chart.ObjectMeta, apis.HelmChartKind, reasonKept, "kept the release, because it is also that of the HelmChart in namespace "+other)
		return c.setFinalizers(ctx, chart, withoutFinalizers(chart.Finalizers))
	}
	now, err := installed(ctx, c.metadata, namespace, chart.Name)
	keep := keepsRelease(chart, now)
	if err == nil && !keep && (now.revision > 0 || len(chart.Status.Objects) > 0) {
		timeout, _ := timeoutOf(chart.Spec) // 0 is the default
		_, err = operate(ctx, c.opts.Command, release.Request{
			Kubeconfig: c.opts.Kubeconfig, Name: chart.Name, Namespace: namespace, Timeout: timeout, Uninstall: true, Objects: objectsAs[release.Object](chart.Status.Objects),
		})
	}
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil:
		err = fmt.Errorf("uninstall: %w", err)
		return errors.Join(err, c.report(ctx, &chart, withState(chart.Status, chart.Generation, reasonFailed, shorten(err.Error()))))
	case keep && now.revision > 0:
		c.event(ctx, chart.ObjectMeta, apis.HelmChartKind, reasonKept, fmt.Sprintf("kept the release, because this HelmChart never deployed it and its objects may be older; to delete them, also claims with their data, run helm uninstall -n %s %s", namespace, chart.Name))
	case now.revision > 0:
		c.event(ctx, chart.ObjectMeta, apis.HelmChartKind, reasonUninstalled, "uninstalled the release")
	case !keep && len(chart.Status.Objects) > 0:
		c.event(ctx, chart.ObjectMeta, apis.HelmChartKind, reasonUninstalled, "the release was gone: deleted its objects outside namespace "+namespace+", without running its hooks")
	}
	return c.setFinalizers(ctx, chart, withoutFinalizers(chart.Finalizers))
}

// otherOwner returns the namespace of another HelmChart with the same release that is not being deleted,
// or "".
func (c *Controller) otherOwner(ctx context.Context, chart apis.HelmChart, releaseNamespace string) (string, error) {
	list, err := c.dynamic.Resource(apis.HelmCharts).List(ctx, metav1.ListOptions{FieldSelector: "metadata.name=" + chart.Name})
	if err != nil {
		return "", fmt.Errorf("list HelmCharts: %w", err)
	}
	others, err := apis.DecodeAll[apis.HelmChart](list.Items)
	if err != nil {
		return "", err
	}
	for _, other := range others {
		sameRelease := cmp.Or(other.Status.Namespace, other.ReleaseNamespace()) == releaseNamespace
		if sameRelease && other.DeletionTimestamp == nil {
			return other.Namespace, nil
		}
	}
	return "", nil
}

// keepsRelease reports whether the deletion of a HelmChart leaves the objects alone: it failed to take
// over objects or a release that existed before.
func keepsRelease(chart apis.HelmChart, now state) bool {
	worked := chart.Status.Revision > 0 || now.status == deployed && now.inputs != ""
	takesOver := chart.Spec.TakeOwnership || now.revision > 0 && now.action != release.Installed
	return !worked && takesOver
}
