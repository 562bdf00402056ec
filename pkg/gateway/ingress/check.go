package ingress

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
	strictjson "sigs.k8s.io/json"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/gateway/traefik"
)

// Files contains the objects of manifests, to check them without a cluster.
type Files struct {
	ingresses    []*networkingv1.Ingress
	routes       []*traefik.IngressRoute
	middlewares  []*traefik.Middleware
	services     []*corev1.Service
	secrets      []*corev1.Secret
	configMaps   []*corev1.ConfigMap
	classes      []*networkingv1.IngressClass
	stores       []*traefik.TLSStore
	chartConfigs []*apis.HelmChartConfig
	grants       []*gatewayv1.ReferenceGrant
	config       config.Gateway
}

// Add adds an object, if routes can depend on its kind.
func (f *Files) Add(u *unstructured.Unstructured) error {
	if u.SetNamespace(cmp.Or(u.GetNamespace(), metav1.NamespaceDefault)); u.GetKind() == "IngressClass" {
		u.SetNamespace("")
	}
	switch strings.Replace(u.GetAPIVersion(), traefik.OldGroup, traefik.Group, 1) + " " + u.GetKind() {
	case "networking.k8s.io/v1 Ingress":
		return DecodeInto(&f.ingresses, u)
	case "networking.k8s.io/v1 IngressClass":
		return DecodeInto(&f.classes, u)
	case "v1 Service":
		return DecodeInto(&f.services, u)
	case "v1 ConfigMap":
		_ = DecodeInto(&f.configMaps, u) // few are for routes
	case "v1 Secret":
		if _, plain := u.Object["stringData"]; !plain { // often a placeholder, or encrypted, like invalid data
			_ = DecodeInto(&f.secrets, u)
		}
	case "helm.cattle.io/v1 HelmChartConfig":
		return DecodeInto(&f.chartConfigs, u)
	case "gateway.networking.k8s.io/v1 ReferenceGrant", "gateway.networking.k8s.io/v1beta1 ReferenceGrant":
		return DecodeInto(&f.grants, u)
	case "traefik.io/v1alpha1 Middleware", "traefik.io/v1alpha1 IngressRoute", "traefik.io/v1alpha1 TLSStore":
		o, err := traefik.Convert(u)
		switch o := o.(type) {
		case *traefik.Middleware:
			f.middlewares = append(f.middlewares, o)
		case *traefik.IngressRoute:
			f.routes = append(f.routes, o)
		case *traefik.TLSStore:
			f.stores = append(f.stores, o)
		}
		return err
	}
	return nil
}

// DecodeInto appends an object to a list. Its error names the field that has the wrong type.
func DecodeInto[T any](list *[]*T, u *unstructured.Unstructured) error {
	o := new(T)
	text, err := u.MarshalJSON()
	if err == nil {
		err = strictjson.UnmarshalCaseSensitivePreserveInts(text, o)
	}
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		err = fmt.Errorf("%s has the type %s, and needs %s", strings.Replace(wrong.Field, ".IngressRuleValue", "", 1), wrong.Value, wrong.Type)
	}
	if err != nil {
		return fmt.Errorf("%s %s: %w", u.GetKind(), u.GetName(), err)
	}
	*list = append(*list, o)
	return nil
}

func (f *Files) settings() settings {
	return origins{config: f.config, chartConfigs: f.chartConfigs, stores: f.stores, secret: f.traefikObjects().Secret}.settings()
}

// compile compiles the Ingresses and IngressRoutes. One that is not served gets the class that its event
// suggests, to find its other problems.
func (f *Files) compile() (all []*compiler) {
	classes := append(slices.Clone(f.classes), &networkingv1.IngressClass{
		ObjectMeta: metav1.ObjectMeta{Name: kelpClass, Annotations: map[string]string{networkingv1.AnnotationIsDefaultIngressClass: "true"}},
		Spec:       networkingv1.IngressClassSpec{Controller: routing.ControllerName},
	})
	var sources []source
	shared := map[string][]*networkingv1.Ingress{}
	for _, in := range f.ingresses {
		sources = append(sources, sourceOf(in))
		for _, setting := range sharedKeys(in) {
			shared[setting] = append(shared[setting], in)
		}
	}
	for _, r := range f.routes {
		sources = append(sources, sourceOf(r))
	}
	closed := f.settings().closed
	for _, s := range sources {
		found, served := s.class(classes)
		if !served {
			found = class{name: migrationFor(s, classes).Like}
		}
		c := newCompiler(s.Ingress, found, f.objectsFor(s.Ingress))
		c.found.closed = closed
		c.found.sharing = func(setting string) []*networkingv1.Ingress { return siblings(s, shared[setting], classes) }
		c.found.servesNginx = func() bool {
			return slices.ContainsFunc(f.ingresses, func(in *networkingv1.Ingress) bool { return likeNginx(in, classes) })
		}
		if c.compileSource(s); !served {
			c.failf("%s", cmp.Or(whyUnserved(s, classes), "it is not served, because its class belongs to another controller"))
		}
		all = append(all, c)
	}
	return all
}

// Checked is the result for an object.
type Checked struct {
	routing.Report
	// UID is that of a route or a Middleware. The other fields are only for routes.
	UID   types.UID
	Route routing.Route
	TLS   []networkingv1.IngressTLS
}

// Check returns a result for each route, Middleware and origin of settings. Its problems are those in a
// new cluster, if that has the Services, Secrets and ConfigMaps which the files lack.
func (f *Files) Check() (list []Checked) {
	for _, r := range f.settings().reports {
		list = append(list, Checked{Report: r})
	}
	for _, c := range f.compile() {
		list = append(list, Checked{c.report(), c.in.UID, c.route, c.in.Spec.TLS})
	}
	for _, m := range f.middlewares {
		_, problems, err := traefik.Compile(f.traefikObjects(), m.Namespace, []traefik.Reference{{Name: m.Name}})
		if err != nil {
			problems = append(problems, "requests that pass it get the status 503: "+err.Error())
		}
		list = append(list, Checked{UID: m.UID, Report: routing.Report{Kind: traefik.MiddlewareKind, Namespace: m.Namespace, Name: m.Name, Failing: err != nil, Problems: problems}})
	}
	return list
}

// SharedCertificates returns the Secrets with certificates for all routes, as NAMESPACE/NAME.
func (f *Files) SharedCertificates() (list []string) {
	for _, object := range f.settings().certificates {
		list = append(list, strings.TrimPrefix(object, secretKind+"/"))
	}
	return list
}
