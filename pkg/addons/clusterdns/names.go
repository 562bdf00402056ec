package clusterdns

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	applyv1 "k8s.io/client-go/applyconfigurations/core/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
)

const (
	namespace = metav1.NamespaceSystem
	// namesConfigMap contains the names of nodes. CoreDNS mounts it as /etc/coredns/nodes, and
	// includes its files *.override.
	namesConfigMap = "coredns-nodes"
	// customConfigMap contains the operator's additions to the configuration of CoreDNS.
	customConfigMap = "coredns-custom"
	// overrideSuffix is the end of the keys that add directives to the main block of CoreDNS.
	overrideSuffix = ".override"
)

// hostsDirective makes CoreDNS read the names. The file is reloaded when it changes.
const hostsDirective = `hosts /etc/coredns/nodes/NodeHosts {
    ttl 60
    reload 15s
    fallthrough
}
`

// writeNames writes the names of nodes to a ConfigMap.
func (c *Controller) writeNames(ctx context.Context, nodes []*corev1.Node) error {
	if len(nodes) == 0 {
		return nil // the first one is about to register
	}
	custom, err := c.client.CoreV1().ConfigMaps(namespace).Get(ctx, customConfigMap, metav1.GetOptions{})
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("get ConfigMap %s: %w", customConfigMap, err)
	}
	desired := applyv1.ConfigMap(namesConfigMap, namespace).WithData(namesData(nodes, custom.Data))
	if _, err := c.client.CoreV1().ConfigMaps(namespace).Apply(ctx, desired, metav1.ApplyOptions{FieldManager: fieldManager, Force: true}); err != nil {
		return fmt.Errorf("write names of nodes to ConfigMap %s: %w", namesConfigMap, err)
	}
	return nil
}

// watchCustom announces changes of the operator's additions, until ctx is done. CoreDNS rejects a new
// directive hosts until that of kelp is gone.
func (c *Controller) watchCustom(ctx context.Context, changed func()) {
	custom := cache.NewListWatchFromClient(c.client.CoreV1().RESTClient(), "configmaps", namespace, fields.OneTermEqualSelector("metadata.name", customConfigMap))
	informer := cache.NewSharedInformer(custom, &corev1.ConfigMap{}, 0)
	kubewatch.Notify(nil, informer, changed)
	informer.RunWithContext(ctx)
}

// Remove deletes the names of nodes.
func (c *Controller) Remove(ctx context.Context) error {
	client, err := kubeclient.New(c.opts.Kubeconfig)
	if err != nil {
		return err
	}
	if err := client.CoreV1().ConfigMaps(namespace).Delete(ctx, namesConfigMap, metav1.DeleteOptions{}); err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("delete ConfigMap %s: %w", namesConfigMap, err)
	}
	return nil
}

// namesData returns the content of the ConfigMap. CoreDNS accepts only one directive hosts in a
// block: if the operator has added one, that of kelp is left out.
func namesData(nodes []*corev1.Node, custom map[string]string) map[string]string {
	data := map[string]string{"NodeHosts": hostsFile(nodes)}
	if !hasHosts(custom) {
		data["nodes"+overrideSuffix] = hostsDirective
	}
	return data
}

// hasHosts reports whether the operator's additions to the main block contain the directive hosts.
func hasHosts(custom map[string]string) bool {
	for key, text := range custom {
		if !strings.HasSuffix(key, overrideSuffix) {
			continue
		}
		for line := range strings.Lines(text) {
			if fields := strings.Fields(line); len(fields) > 0 && fields[0] == "hosts" {
				return true
			}
		}
	}
	return false
}

// hostsFile returns the names of nodes with their internal addresses, in the format of /etc/hosts.
func hostsFile(nodes []*corev1.Node) string {
	var lines []string
	for _, n := range nodes {
		for _, a := range n.Status.Addresses {
			if _, err := netip.ParseAddr(a.Address); err == nil && a.Type == corev1.NodeInternalIP {
				lines = append(lines, a.Address+" "+n.Name+"\n")
			}
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}
