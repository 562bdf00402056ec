package helm

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/containerd/log"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/addons/helm/release"
	"github.com/kelp-project/kelp/pkg/apis"
)

const (
	// finalizer delays the deletion of a HelmChart until its release is uninstalled.
	finalizer = "kelp.io/helm"
	// finalizerK3s is that of k3s. It is in files that were exported from a k3s cluster.
	finalizerK3s = "wrangler.cattle.io/on-helm-chart-remove"
	// unmanaged is the annotation of k3s for HelmCharts to leave alone.
	unmanaged = "helmcharts.helm.cattle.io/unmanaged"
	// restoreRetry is how often a HelmChart checks whether its namespace is restored.
	restoreRetry = 5 * time.Second
)

// reconcile does what a HelmChart demands. Without an error, it returns the time after which to check
// again, or 0.
func (c *Controller) reconcile(ctx context.Context, key types.NamespacedName) (again time.Duration, err error) {
	chart, err := read[apis.HelmChart](ctx, c.dynamic, apis.HelmCharts, key)
	_, leave := chart.Annotations[unmanaged]
	switch {
	case ctx.Err() != nil:
		return 0, ctx.Err()
	case isNotFound(err):
		c.secrets.follow(ctx, key, nil)
		return c.checkUnused(ctx, key)
	case err != nil:
		log.G(ctx).WithError(err).WithField("name", key).Warn("failed to read HelmChart")
		return 0, err
	case leave: // also its deletion must not wait for kelp
		return 0, c.setFinalizers(ctx, chart, slices.DeleteFunc(slices.Clone(chart.Finalizers), func(f string) bool { return f == finalizer }))
	case chart.DeletionTimestamp != nil:
		return 0, c.uninstall(ctx, chart)
	}
	done, err := c.install(ctx, &chart)
	switch {
	case ctx.Err() != nil:
		return 0, ctx.Err()
	case errors.Is(err, release.ErrRestoring):
		return restoreRetry, c.report(ctx, &chart, withState(done, chart.Generation, reasonInstalling, err.Error()))
	case err == nil && chart.Status.ObjectsRevision != done.ObjectsRevision:
		return maxRetry, nil // during an upgrade of kelp, the definition can still lack the field
	case err == nil:
		return 0, nil
	}
	var exceeded *limitError
	final := errors.As(err, &exceeded)
	if limit := chart.Spec.BackOffLimit; limit != nil && int64(c.queue.NumRequeues(key)) >= *limit {
		final, err = true, fmt.Errorf("%w (reached backOffLimit, waiting for a change)", err)
	}
	if reportErr := c.report(ctx, &chart, withState(done, chart.Generation, reasonFailed, shorten(err.Error()))); reportErr != nil || !final {
		return 0, errors.Join(err, reportErr)
	}
	return lateRetry, nil
}

// install installs or upgrades the release of a HelmChart if necessary, and writes its status unless
// there is an error.
func (c *Controller) install(ctx context.Context, chart *apis.HelmChart) (apis.HelmChartStatus, error) {
	status := chart.Status
	if err := c.setFinalizers(ctx, *chart, append(slices.Clone(chart.Finalizers), finalizer)); err != nil {
		return status, err
	}
	key := types.NamespacedName{Namespace: chart.Namespace, Name: chart.Name}
	config, err := read[apis.HelmChartConfig](ctx, c.dynamic, apis.HelmChartConfigs, key)
	if err != nil && !isNotFound(err) {
		return status, err
	}
	c.secrets.follow(ctx, key, watchedSecrets(*chart, config))
	if last := status.Namespace; last != "" && last != chart.ReleaseNamespace() {
		if old, err := installed(ctx, c.metadata, last, chart.Name); err != nil || old.revision > 0 {
			return status, errors.Join(err, fmt.Errorf("the release is in namespace %s; to move it, delete the HelmChart, which uninstalls the release and deletes its claims, and create it again", last))
		}
	}
	r, err := desired(*chart, config, namespaceReader{ctx, c.kube, chart.Namespace})
	if err != nil {
		return status, err
	}
	if err := release.CheckNotRestoring(ctx, c.kube, r.Namespace); err != nil {
		return status, err
	}
	now, err := installed(ctx, c.metadata, r.Namespace, r.Name)
	if err != nil {
		return status, err
	}
	switch decide(now, r.Inputs, policy(*chart, config)) {
	case nothing:
		status.Namespace, status.Revision = r.Namespace, int64(now.revision)
		if status.ObjectsRevision != status.Revision { // an earlier version or the helm command has created it
			found, err := operate(ctx, c.opts.Command, release.Request{Kubeconfig: c.opts.Kubeconfig, Name: r.Name, Namespace: r.Namespace, Inspect: true})
			if err != nil {
				return status, err
			}
			status.Objects, status.ObjectsRevision = withObjects(status, found.Objects), status.Revision
		}
		return status, c.report(ctx, chart, withState(status, chart.Generation, reasonDeployed, deployedMessage(status)))
	case stay:
		return status, c.report(ctx, chart, withState(status, chart.Generation, reasonFailed, messageOf(status, "the release failed, and failurePolicy is abort")))
	}
	return c.apply(ctx, chart, r)
}

// apply installs or upgrades a release.
func (c *Controller) apply(ctx context.Context, chart *apis.HelmChart, r release.Request) (apis.HelmChartStatus, error) {
	status := chart.Status
	status.Namespace = r.Namespace // also if the release fails, so that it can be uninstalled
	if err := c.report(ctx, chart, withState(status, chart.Generation, reasonInstalling, "installing or upgrading the release")); err != nil {
		return status, err
	}
	status = chart.Status
	r.Kubeconfig, r.Chart.HostsDir = c.opts.Kubeconfig, c.opts.HostsDir
	r.Chart.Namespace, r.Chart.ClusterDomain = chart.Namespace, cmp.Or(c.opts.ClusterDomain, "cluster.local")
	done, err := c.operateWithArchive(ctx, r)
	if err != nil {
		status.Objects = withObjects(status, done.Objects)
		return status, err
	}
	status.Objects, status.ObjectsRevision = objectsAs[apis.ReleaseObject](done.Objects), int64(done.Revision)
	status.Revision, status.Version, status.AppVersion = int64(done.Revision), done.Version, done.AppVersion
	return status, c.report(ctx, chart, withState(status, chart.Generation, reasonDeployed, deployedMessage(status)))
}

func withoutFinalizers(list []string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(f string) bool { return f == finalizer || f == finalizerK3s })
}

// setFinalizers replaces the finalizers of a HelmChart if it does not have them.
func (c *connection) setFinalizers(ctx context.Context, chart apis.HelmChart, list []string) error {
	slices.Sort(list)
	list = slices.Compact(list)
	if before := slices.Sorted(slices.Values(chart.Finalizers)); slices.Equal(before, list) {
		return nil
	}
	text, err := json.Marshal(map[string]any{"metadata": map[string]any{"finalizers": list, "resourceVersion": chart.ResourceVersion}})
	if err != nil {
		return fmt.Errorf("encode finalizers: %w", err)
	}
	_, err = c.dynamic.Resource(apis.HelmCharts).Namespace(chart.Namespace).Patch(ctx, chart.Name, types.MergePatchType, text, metav1.PatchOptions{FieldManager: fieldManager})
	if err != nil && !isNotFound(err) {
		return fmt.Errorf("write finalizers of HelmChart %s/%s: %w", chart.Namespace, chart.Name, err)
	}
	return nil
}
