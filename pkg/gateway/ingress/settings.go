package ingress

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/gateway/traefik"
	"github.com/kelp-project/kelp/pkg/gateway/traefik/values"
)

// settings apply to all routes.
type settings struct {
	http, https    routing.PortSettings
	crossNamespace bool
	closed         map[string]string // why listeners answer with the status 503, by their names
	// certificates are the keys of valid Secrets. One of them can be defaultCertificate.
	certificates       []string
	defaultCertificate string
	reports            []routing.Report // one for each origin
}

// origins are what settings come from, in descending priority.
type origins struct {
	config       config.Gateway
	chartConfigs []*apis.HelmChartConfig
	stores       []*traefik.TLSStore
	secret       func(namespace, name string) *corev1.Secret
}

// Configures reports whether the gateway applies a HelmChartConfig: that for the Traefik of k3s.
func Configures(o metav1.Object) bool {
	return o.GetNamespace() == metav1.NamespaceSystem && o.GetName() == traefikClass
}

func (o origins) settings() settings {
	var s settings
	if namespace, name, found := strings.Cut(o.config.DefaultCertificate, "/"); found {
		report := routing.Report{Kind: routing.SettingKind, Namespace: namespace, Name: "gateway.defaultCertificate"}
		o.addCertificates(&s, report, name, nil)
	}
	for _, c := range o.chartConfigs {
		if Configures(c) {
			o.addChartConfig(&s, c)
		}
	}
	// A new TLSStore must not replace the certificate of another one.
	for _, store := range slices.SortedFunc(slices.Values(o.stores), func(a, b *traefik.TLSStore) int {
		return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	}) {
		o.addStore(&s, store)
	}
	s.http.RedirectToHTTPS = s.http.RedirectToHTTPS || o.config.RedirectToHTTPS
	s.crossNamespace = s.crossNamespace || o.config.AllowCrossNamespace
	return s
}

func (o origins) addChartConfig(s *settings, c *apis.HelmChartConfig) {
	var layers values.Layers
	layers.AddOverrides(c.Spec, func(name string) map[string][]byte {
		return cmp.Or(o.secret(c.Namespace, name), &corev1.Secret{}).Data
	})
	v := layers.Settings()
	s.http, s.https, s.crossNamespace = v.Web, v.WebSecure, v.AllowCrossNamespace
	report := routing.Report{Kind: apis.HelmChartConfigKind, Namespace: c.Namespace, Name: c.Name, Failing: len(v.LostLimits) > 0, Problems: slices.Concat(v.LostLimits, v.Lost)}
	if o.onlyRedirects(v.Web) {
		v.ClosesWeb = nil
	}
	s.closed = map[string]string{}
	for _, port := range []struct {
		listener string
		names    []string
	}{{listenerHTTPS, v.ClosesWebSecure}, {listenerHTTP, v.ClosesWeb}} {
		if len(port.names) > 0 {
			s.closed[port.listener] = fmt.Sprintf("kelp cannot apply %s of the HelmChartConfig %s/%s", strings.Join(port.names, ", "), c.Namespace, c.Name)
			report.Problems = slices.Insert(report.Problems, 0, closedProblem(port.listener, s.closed[port.listener]))
		}
	}
	o.addCertificates(s, report, v.DefaultCertificate, v.Certificates)
}

// onlyRedirects reports whether no request on the port for HTTP reaches a site. That of a proxy can.
func (o origins) onlyRedirects(web routing.PortSettings) bool {
	hasProxies := web.UnknownProxies || len(web.TrustedProxies) > 0 || len(o.config.TrustedProxies) > 0
	return (web.RedirectToHTTPS || o.config.RedirectToHTTPS) && !hasProxies
}

func closedProblem(listener, reason string) string {
	return fmt.Sprintf("all requests with %s get the status 503: %s", strings.ToUpper(listener), reason)
}

func (o origins) addStore(s *settings, store *traefik.TLSStore) {
	var a annotations
	if store.Invalid != nil {
		a.failf("the spec is invalid: %s", store.Invalid)
	}
	if len(store.Unknown) > 0 {
		a.problemf("fields that kelp does not support: %s", strings.Join(store.Unknown, ", "))
	}
	if store.Spec.DefaultGeneratedCert != nil {
		a.problemf("kelp ignores defaultGeneratedCert; %s", traefik.UseACME)
	}
	byDefault, others := store.Spec.DefaultCertificate.SecretName, []string{}
	for _, c := range store.Spec.Certificates {
		others = append(others, c.SecretName)
	}
	if store.Name != "default" {
		byDefault, others = "", nil
		a.problemf("it has no effect: name it default")
	}
	report := routing.Report{Kind: traefik.TLSStoreKind, Group: store.Group, Namespace: store.Namespace, Name: store.Name, Failing: a.failing, Problems: a.problems}
	o.addCertificates(s, report, byDefault, others)
}

// addCertificates adds Secrets in the namespace of a report, and the report with their problems.
func (o origins) addCertificates(s *settings, r routing.Report, byDefault string, others []string) {
	for _, name := range append([]string{byDefault}, others...) {
		object := key(secretKind, r.Namespace, name)
		if name == "" || slices.Contains(s.certificates, object) {
			continue
		}
		secret := o.secret(r.Namespace, name)
		if err := checkCertificate(secret); err != nil && secret != assumedSecret {
			r.Failing, r.Problems = true, append(r.Problems, fmt.Sprintf("the Secret %s/%s %s, so sites get automatic certificates", r.Namespace, name, err))
			continue
		}
		s.certificates = append(s.certificates, object)
		if name == byDefault {
			s.defaultCertificate = cmp.Or(s.defaultCertificate, object)
		}
	}
	s.reports = append(s.reports, r)
}
