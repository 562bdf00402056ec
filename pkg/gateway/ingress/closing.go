package ingress

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/gateway/traefik"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// WouldClose returns a line for each site that the gateway serves now, and that this version would close because it
// asks for protection that kelp cannot give. The cluster may run an earlier version.
func WouldClose(ctx context.Context, client kubeclient.Set, cfg config.Gateway) ([]string, error) {
	f, err := readCluster(ctx, client)
	if err != nil {
		return nil, err
	}
	f.config = cfg
	selector := fmt.Sprintf("%s in (%s,%s)", routing.Label, routing.KindRoute, routing.KindListener)
	list, err := client.Kube.CoreV1().Secrets(routing.Namespace).List(ctx, metav1.ListOptions{LabelSelector: selector})
	if err != nil {
		return nil, fmt.Errorf("list published documents: %w", err)
	}
	return f.wouldClose(list.Items), nil
}

// readCluster reads the objects that can close a site.
func readCluster(ctx context.Context, client kubeclient.Set) (*Files, error) {
	f := &Files{}
	for _, resource := range []schema.GroupVersionResource{
		networkingv1.SchemeGroupVersion.WithResource("ingresses"), networkingv1.SchemeGroupVersion.WithResource("ingressclasses"),
		traefik.Resource(traefik.Group, traefik.IngressRouteKind), traefik.Resource(traefik.OldGroup, traefik.IngressRouteKind),
		corev1.SchemeGroupVersion.WithResource("services"), apis.HelmChartConfigs,
	} {
		list, err := client.Dynamic.Resource(resource).List(ctx, metav1.ListOptions{})
		if apierrors.IsNotFound(err) {
			continue // its definition is not installed
		}
		if err != nil {
			return nil, fmt.Errorf("list %s: %w", resource.Resource, err)
		}
		for i := range list.Items {
			_ = f.Add(&list.Items[i]) // the gateway ignores an invalid object, too
		}
	}
	if _, replaces := classNamed(traefikClass, f.classes); !replaces {
		f.chartConfigs = nil
	}
	if chart := find(f.chartConfigs, metav1.NamespaceSystem, traefikClass); chart != nil {
		for _, values := range chart.Spec.ValuesSecrets {
			secret, err := client.Kube.CoreV1().Secrets(chart.Namespace).Get(ctx, values.Name, metav1.GetOptions{})
			if apierrors.IsNotFound(err) {
				continue
			}
			if err != nil {
				return nil, fmt.Errorf("get values of the chart of Traefik: %w", err)
			}
			f.secrets = append(f.secrets, secret)
		}
	}
	return f, nil
}

// wouldClose compares the objects with the published listeners and routes.
func (f *Files) wouldClose(published []corev1.Secret) (lines []string) {
	closures := map[string][]closure{}
	for _, c := range f.compile() {
		closures[key(c.route.Kind, c.in.Namespace, c.in.Name)] = c.closures
	}
	closing := f.settings().closingListeners(published)
	for _, secret := range published {
		var route routing.Route
		if secret.Labels[routing.Label] != routing.KindRoute || json.Unmarshal(secret.Data[routing.Key], &route) != nil || !servesRequests(route) {
			continue
		}
		var report routing.Report
		_ = json.Unmarshal(secret.Data[routing.ReportKey], &report) // a route without problems has none
		own := slices.Clone(closures[key(route.Kind, route.Namespace, route.Name)])
		for _, a := range route.Attachments {
			if reason := closing[a.Parent+"/"+a.Listener]; reason != "" {
				own = append(own, closure{reason: reason})
			}
		}
		for _, c := range own {
			if slices.ContainsFunc(report.Problems, func(problem string) bool { return strings.HasSuffix(problem, c.reason) }) {
				continue // these paths are closed already
			}
			if c.annotation != "" {
				c.reason = c.annotation + ": " + c.reason
			}
			lines = append(lines, printable.Line(fmt.Sprintf("%s %s/%s: %s", route.Kind, route.Namespace, route.Name, c.reason)))
		}
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}

// closingListeners returns why the settings close each published listener that serves requests, by PARENT/NAME.
func (s settings) closingListeners(published []corev1.Secret) map[string]string {
	byPort := map[int32]string{80: s.closed[listenerHTTP], 443: s.closed[listenerHTTPS]}
	var listeners []routing.Listener
	for _, secret := range published {
		var l routing.Listener
		if secret.Labels[routing.Label] != routing.KindListener || json.Unmarshal(secret.Data[routing.Key], &l) != nil {
			continue
		}
		if l.Settings != nil && l.Settings.Closed {
			delete(byPort, l.Port)
		}
		listeners = append(listeners, l)
	}
	reasons := map[string]string{}
	for _, l := range listeners {
		reasons[l.Parent+"/"+l.Name] = byPort[l.Port]
	}
	return reasons
}

func servesRequests(route routing.Route) bool {
	route.Unguard()
	return slices.ContainsFunc(route.Rules, func(r routing.Rule) bool {
		return (len(r.Backends) > 0 || r.Status != http.StatusServiceUnavailable) && !r.OnlyChallenges()
	})
}
