package controlplane_test

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/addons/clusterdns"
	"github.com/kelp-project/kelp/pkg/addons/manifests"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/node/images/imageref"
)

// dnsOperator changes the Deployment of CoreDNS like an operator, and restarts the components of
// kelp that write it.
type dnsOperator struct {
	testing.TB
	p      *plane
	cfg    config.Config
	client kubernetes.Interface
}

// changesOfOperatorsStay checks that kelp never changes back what operators have set.
func changesOfOperatorsStay(t testing.TB, p *plane, cfg config.Config, client kubernetes.Interface) {
	t.Helper()
	cfg.Components.Disable = []string{"gateway", "local-storage", "metrics-server", "runtimes"}
	cfg.Network.ClusterDNS = []netip.Addr{netip.MustParseAddr("10.43.0.10")}
	o := &dnsOperator{TB: t, p: p, cfg: cfg, client: client}
	o.wantReplicas("without nodes", 1)
	o.createNodes("dns-1", "dns-2")
	defer o.deleteNodes("dns-1", "dns-2")
	o.runUntil(clusterdns.New(o.options()).Run, func(context.Context) error {
		if n := *o.deployment().Spec.Replicas; n != 2 {
			return fmt.Errorf("CoreDNS has %d replicas on two nodes", n)
		}
		return nil
	})
	o.wantReplicas("with two nodes", 2)
	names := must(client.CoreV1().ConfigMaps("kube-system").Get(p.ctx, "coredns-nodes", metav1.GetOptions{}))(t)
	if got := names.Data["NodeHosts"]; got != "192.0.2.11 dns-1\n192.0.2.12 dns-2\n" {
		t.Errorf("the names of nodes are %q", got)
	}
	for _, n := range []int32{0, 3, 1, 0, 1} {
		o.patch("kubectl", fmt.Sprintf(`{"spec": {"replicas": %d}}`, n), "scale")
		o.wantReplicas("after kubectl scale", n)
	}
	o.patch("kubectl-edit", `{"spec": {"template": {"spec": {"tolerations": null, "containers": [{"name": "coredns", "image": "other", "resources": {"limits": {"memory": "300Mi"}}}]}}}}`)
	o.wantPod("after a change", "limits memory=300Mi, requests cpu=100m memory=70Mi, 0 tolerations")
	o.patch("kubectl-edit", `{"spec": {"template": {"spec": {"containers": [{"name": "coredns", "resources": {"limits": null}}]}}}}`)
	o.wantPod("after a removal", "limits, requests cpu=100m memory=70Mi, 0 tolerations")
	// The manifest of an older kelp had no tolerations.
	o.patch("kubectl-edit", `{"metadata": {"annotations": {"kelp.io/applied-fields": "spec.template.spec.containers.coredns.resources.limits.memory"}}}`)
	o.wantPod("after an upgrade", "limits, requests cpu=100m memory=70Mi, 5 tolerations")
}

func (o *dnsOperator) options() clusterdns.Options {
	return clusterdns.Options{Kubeconfig: o.cfg.Kubeconfig.Path, Nodes: nodesOf(o.client), Skipped: func() bool { return false }}
}

func (o *dnsOperator) deployment() *appsv1.Deployment {
	o.Helper()
	return must(o.client.AppsV1().Deployments("kube-system").Get(o.p.ctx, "coredns", metav1.GetOptions{}))(o)
}

// runUntil runs a component until it is ready.
func (o *dnsOperator) runUntil(run, ready func(context.Context) error) {
	o.Helper()
	ctx, stop := context.WithCancel(o.p.ctx)
	done := make(chan error, 1)
	go func() { done <- run(ctx) }()
	o.p.ready("add-on", ready)
	stop()
	if err := <-done; err != nil {
		o.Error(err)
	}
}

// restart applies the packaged components and adapts CoreDNS, like a new process.
func (o *dnsOperator) restart() *appsv1.Deployment {
	o.Helper()
	packaged := manifests.NewPackaged(o.cfg, o.cfg.Kubeconfig.Path)
	o.runUntil(packaged.Run, packaged.Ready)
	dns := clusterdns.New(o.options())
	o.runUntil(dns.Run, dns.Ready)
	return o.deployment()
}

func (o *dnsOperator) wantReplicas(when string, want int32) {
	o.Helper()
	if got := *o.restart().Spec.Replicas; got != want {
		o.Errorf("%s, a restart of kelp sets %d replicas of CoreDNS, want %d", when, got, want)
	}
}

func (o *dnsOperator) wantPod(when, want string) {
	o.Helper()
	spec := o.restart().Spec.Template.Spec
	list := func(kind string, values corev1.ResourceList) string {
		for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
			if q, set := values[name]; set {
				kind += fmt.Sprintf(" %s=%s", name, q.String())
			}
		}
		return kind
	}
	c := spec.Containers[0]
	got := strings.Join([]string{list("limits", c.Resources.Limits), list("requests", c.Resources.Requests), fmt.Sprintf("%d tolerations", len(spec.Tolerations))}, ", ")
	if got != want || c.Image != imageref.CoreDNS {
		o.Errorf("%s, a restart of kelp sets %s and the image %s, want %s", when, got, c.Image, want)
	}
}

func (o *dnsOperator) patch(manager, text string, subresource ...string) {
	o.Helper()
	kind := types.StrategicMergePatchType
	if len(subresource) > 0 {
		kind = types.MergePatchType // as kubectl scale
	}
	if _, err := o.client.AppsV1().Deployments("kube-system").Patch(o.p.ctx, "coredns", kind, []byte(text), metav1.PatchOptions{FieldManager: manager}, subresource...); err != nil {
		o.Fatal(err)
	}
}

// createNodes creates Nodes that are ready, and waits until pods can be scheduled on them.
func (o *dnsOperator) createNodes(names ...string) {
	o.Helper()
	nodes := o.client.CoreV1().Nodes()
	for i, name := range names {
		must(nodes.Create(o.p.ctx, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{corev1.LabelOSStable: "linux"}}}, metav1.CreateOptions{}))(o)
		status := fmt.Appendf(nil, `{"status": {"conditions": [{"type": "Ready", "status": "True"}], "addresses": [{"type": "InternalIP", "address": "192.0.2.%d"}]}}`, 11+i)
		must(nodes.Patch(o.p.ctx, name, types.MergePatchType, status, metav1.PatchOptions{}, "status"))(o)
		o.p.ready("node "+name, func(ctx context.Context) error {
			n, err := nodes.Get(ctx, name, metav1.GetOptions{})
			if err == nil && len(n.Spec.Taints) > 0 {
				err = errors.New("it has taints")
			}
			return err
		})
	}
}

func (o *dnsOperator) deleteNodes(names ...string) {
	o.Helper()
	for _, name := range names {
		if err := o.client.CoreV1().Nodes().Delete(o.p.ctx, name, metav1.DeleteOptions{}); err != nil {
			o.Error(err)
		}
	}
}
