package objects

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	certutil "k8s.io/client-go/util/cert"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/gateway/certificates"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// ListApplications reads the objects of users, the nodes and their upgrades.
func (c Client) ListApplications(ctx context.Context) Cluster {
	var all Cluster
	r := &requests{errs: map[string]string{}}
	c.listForStatus(ctx, r, &all)
	c.listWorkloads(ctx, r, &all)
	c.listServed(ctx, r, &all)
	r.running.Wait()
	all.Errs = r.errs
	return all
}

// listServed reads the objects that need a controller, such as Ingresses, and what serves them.
func (c Client) listServed(ctx context.Context, r *requests, all *Cluster) {
	opts := metav1.ListOptions{}
	r.add("ingresses", listInto(ctx, &all.Ingresses, c.Kube.NetworkingV1().Ingresses(""), opts))
	r.add("ingressclasses", listInto(ctx, &all.IngressClasses, c.Kube.NetworkingV1().IngressClasses(), opts))
	r.add("certificates", func() (err error) { all.Certificates, err = c.certificates(ctx); return err })
	r.addUntimed("routes", func() error { return c.readRoutes(ctx, all) })
	r.add("backends", func() error {
		err := listInto(ctx, &all.Services, c.Kube.CoreV1().Services(""), opts)()
		for i := range all.Services {
			if all.Services[i].Spec.Type == corev1.ServiceTypeLoadBalancer {
				all.LoadBalancers = append(all.LoadBalancers, all.Services[i])
			}
		}
		return err
	})
	r.add("networkpolicies", listInto(ctx, &all.Policies, c.Kube.NetworkingV1().NetworkPolicies(""), opts))
	r.add("horizontalpodautoscalers", listInto(ctx, &all.Autoscalers, c.Kube.AutoscalingV2().HorizontalPodAutoscalers(""), opts))
	r.add("namespaces", func() error {
		err := listInto(ctx, &all.Namespaces, c.Kube.CoreV1().Namespaces(), opts)()
		for _, n := range all.Namespaces {
			if n.Name == routing.Namespace {
				all.GatewayNamespace = append(all.GatewayNamespace, n)
			}
		}
		return err
	})
	ofLocalPath := metav1.ListOptions{FieldSelector: "metadata.name=local-path-config", ResourceVersion: "0"}
	r.add("configmaps", listInto(ctx, &all.LocalPathConfigs, c.Kube.CoreV1().ConfigMaps(""), ofLocalPath))
	r.addUntimed("addons", func() (err error) { all.Addons, err = c.Addons(ctx); return err })
	r.addUntimed("helmcharts", func() (err error) { all.Charts, err = own[apis.HelmChart](ctx, c, apis.HelmCharts); return err })
	r.addUntimed("helmchartconfigs", func() (err error) {
		all.ChartConfigs, err = own[apis.HelmChartConfig](ctx, c, apis.HelmChartConfigs)
		return err
	})
}

// Certificate is the status of an automatic certificate for a host name, without its key.
type Certificate struct {
	certificates.Status
	Secret string
	// NotBefore and NotAfter are zero if the Secret has no valid certificate.
	NotBefore, NotAfter time.Time
}

func (c Client) certificates(ctx context.Context) ([]Certificate, error) {
	list, err := c.Kube.CoreV1().Secrets(routing.Namespace).List(ctx, metav1.ListOptions{LabelSelector: routing.Label + "=" + routing.KindAutomaticCertificate})
	if err != nil {
		return nil, err
	}
	var found []Certificate
	for i := range list.Items {
		status, ok := certificates.StatusOf(&list.Items[i])
		if !ok {
			continue
		}
		one := Certificate{Status: status, Secret: list.Items[i].Name}
		if chain, err := certutil.ParseCertsPEM(list.Items[i].Data[corev1.TLSCertKey]); err == nil {
			one.NotBefore = chain[0].NotBefore
			one.NotAfter = chain[0].NotAfter
		}
		found = append(found, one)
	}
	return found, nil
}
