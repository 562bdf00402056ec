package helm

import (
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/apis"
)

// chartDelay is how long after a HelmChartConfig its HelmChart may be created.
const chartDelay = 10 * time.Second

// replacements are the charts of k3s and RKE2 for which kelp has a packaged component, with its
// manifest.
var replacements = map[string]string{
	"traefik":             "gateway.yaml",
	"rke2-traefik":        "gateway.yaml",
	"rke2-ingress-nginx":  "gateway.yaml",
	"rke2-coredns":        "coredns.yaml",
	"rke2-metrics-server": "",
	"rke2-canal":          "",
	"rke2-calico":         "",
	"rke2-cilium":         "",
	"rke2-flannel":        "",
}

// checkUnused reports a HelmChartConfig that has no effect, because there is no HelmChart with its
// name.
func (c *Controller) checkUnused(ctx context.Context, key types.NamespacedName) (again time.Duration, err error) {
	config, err := read[apis.HelmChartConfig](ctx, c.dynamic, apis.HelmChartConfigs, key)
	if err != nil {
		if isNotFound(err) {
			return 0, nil
		}
		return 0, err
	}
	if wait := chartDelay - time.Since(config.CreationTimestamp.Time); wait > 0 {
		return wait, nil
	}
	c.event(ctx, config.ObjectMeta, apis.HelmChartConfigKind, "NotUsed", unusedMessage(key))
	return 0, nil
}

// unusedMessage says what to use instead of a HelmChartConfig.
func unusedMessage(key types.NamespacedName) string {
	name := key.Name
	switch manifest, theirs := replacements[name]; {
	case key.String() == "kube-system/traefik":
		return "configures no chart: the gateway applies its redirect, trusted proxies, certificates and allowCrossNamespace, and kelp doctor lists what is lost; to change the pods, add a patch with the key gateway.yaml to the ConfigMap packaged-components in kube-system"
	case manifest != "":
		return fmt.Sprintf("has no effect: kelp has its own component instead of the chart %s; to change it, add a patch with the key %s to the ConfigMap packaged-components in kube-system", name, manifest)
	case theirs:
		return fmt.Sprintf("has no effect: kelp does not install the chart %s, because its function is built in", name)
	}
	return fmt.Sprintf("has no effect: there is no HelmChart %s in this namespace", name)
}
