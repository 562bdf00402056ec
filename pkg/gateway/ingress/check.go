package ingress

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/gateway/traefik"
)

// Files contains the objects of manifests, to check them without a cluster.
type Files struct {
	ingresses   []*networkingv1.Ingress
	routes      []*traefik.IngressRoute
	middlewares []*traefik.Middleware
	services    []*corev1.Service
	secrets     []*corev1.Secret
	configMaps  []*corev1.ConfigMap
	classes     []*networkingv1.IngressClass
	unknown     []routing.Report
}

// Read adds the objects in YAML or JSON documents, also those in lists.
func (f *Files) Read(from io.Reader) error {
	for decoder, number := yaml.NewYAMLOrJSONDecoder(from, 4096), 1; ; number++ {
		u := &unstructured.Unstructured{}
		err := decoder.Decode(&u.Object)
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err == nil && u.IsList():
			err = u.EachListItem(func(o runtime.Object) error { return f.add(o.(*unstructured.Unstructured)) })
		case err == nil && u.Object != nil:
			err = f.add(u)
		}
		if err != nil {
			return fmt.Errorf("document %d: %w", number, err)
		}
	}
}

func (f *Files) add(u *unstructured.Unstructured) error {
	version, kind := u.GetAPIVersion(), u.GetKind()
	if u.SetNamespace(cmp.Or(u.GetNamespace(), metav1.NamespaceDefault)); kind == "IngressClass" {
		u.SetNamespace("")
	}
	switch strings.Replace(version, traefik.OldGroup, traefik.Group, 1) + " " + kind {
	case "networking.k8s.io/v1 Ingress":
		return decodeInto(&f.ingresses, u)
	case "networking.k8s.io/v1 IngressClass":
		return decodeInto(&f.classes, u)
	case "v1 Service":
		return decodeInto(&f.services, u)
	case "v1 ConfigMap":
		return decodeInto(&f.configMaps, u)
	case "v1 Secret":
		if _, plain := u.Object["stringData"]; !plain { // often a placeholder, or encrypted, like invalid data
			_ = decodeInto(&f.secrets, u)
		}
	case "traefik.io/v1alpha1 Middleware", "traefik.io/v1alpha1 IngressRoute":
		o, err := traefik.Convert(u)
		switch o := o.(type) {
		case *traefik.Middleware:
			f.middlewares = append(f.middlewares, o)
		case *traefik.IngressRoute:
			f.routes = append(f.routes, o)
		}
		return err
	default:
		if kind == traefik.ServersTransportKind && version == traefik.Group+"/"+traefik.Version {
			f.unknown = append(f.unknown, routing.Report{Kind: kind, Namespace: u.GetNamespace(), Name: u.GetName(), Problems: []string{"it has no effect"}})
		} else if kind == ingressKind || strings.HasPrefix(version, "traefik.") {
			problem := fmt.Sprintf("the cluster rejects it, because it has no kind %s in %s", kind, version)
			f.unknown = append(f.unknown, routing.Report{Kind: kind, Namespace: u.GetNamespace(), Name: u.GetName(), Failing: true, Problems: []string{problem}})
		}
	}
	return nil
}

func decodeInto[T any](list *[]*T, u *unstructured.Unstructured) error {
	o := new(T)
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(u.Object, o); err != nil {
		return fmt.Errorf("%s %s: %w", u.GetKind(), u.GetName(), err)
	}
	*list = append(*list, o)
	return nil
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
	for _, s := range sources {
		found, served := s.class(classes)
		if !served {
			found = class{name: migrationFor(s, classes).Like}
		}
		c := newCompiler(s.Ingress, found, f.objectsFor(s.Ingress))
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

// Check returns a report for each Ingress and object of Traefik. Its problems are those of the events in
// a new cluster, if that has the Services, Secrets and ConfigMaps which the files lack.
func (f *Files) Check() []routing.Report {
	reports := []routing.Report{}
	for _, c := range f.compile() {
		reports = append(reports, c.report())
	}
	for _, m := range f.middlewares {
		_, problems, err := traefik.Compile(f.traefikObjects(), m.Namespace, []traefik.Reference{{Name: m.Name}})
		if err != nil {
			problems = append(problems, "requests that pass it get the status 503: "+err.Error())
		}
		reports = append(reports, routing.Report{Kind: traefik.MiddlewareKind, Namespace: m.Namespace, Name: m.Name, Failing: err != nil, Problems: problems})
	}
	return append(reports, f.unknown...)
}
