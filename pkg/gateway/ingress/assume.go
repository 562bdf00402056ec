package ingress

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/gateway/traefik"
)

// assumedSecret stands for a Secret that the checked files lack. It suits each use.
var assumedSecret = &corev1.Secret{Data: map[string][]byte{
	"auth": []byte("user:" + routing.FormatSHA1), "username": []byte("user"), "password": []byte("unknown"), "ca.crt": []byte("CERTIFICATE"),
}}

func find[T metav1.Object](list []T, namespace, name string) (found T) {
	if i := slices.IndexFunc(list, func(o T) bool { return o.GetNamespace() == namespace && o.GetName() == name }); i >= 0 {
		return list[i]
	}
	return found
}

// objectsFor returns the objects that an Ingress refers to: those of the files, or suitable ones.
func (f *Files) objectsFor(in *networkingv1.Ingress) objects {
	found := newObjects("cluster.local")
	found.traefik = f.traefikObjects()
	for _, object := range references(in) {
		switch kind, namespace, name := parse(object); kind {
		case serviceKind:
			found.services[name] = cmp.Or(find(f.services, namespace, name), assumedService(in, name))
		case secretKind:
			found.secrets[name] = found.traefik.Secret(namespace, name)
		case configMapKind:
			found.configMaps[name] = cmp.Or(find(f.configMaps, namespace, name), &corev1.ConfigMap{})
		}
	}
	return found
}

// assumedService returns a Service with the ports that an Ingress uses.
func assumedService(in *networkingv1.Ingress, name string) *corev1.Service {
	s := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: in.Namespace, Name: name}}
	for _, b := range servicesOf(in) {
		s.Spec.Ports = append(s.Spec.Ports, corev1.ServicePort{Name: b.Port.Name, Port: b.Port.Number})
	}
	return s
}

func (f *Files) traefikObjects() traefik.Objects {
	return traefik.Objects{
		Middlewares: func(id string) []*traefik.Middleware {
			return slices.DeleteFunc(slices.Clone(f.middlewares), func(m *traefik.Middleware) bool { return traefik.ID(m.Namespace, m.Name) != id })
		},
		Secret: func(namespace, name string) *corev1.Secret {
			return cmp.Or(find(f.secrets, namespace, name), assumedSecret)
		},
		Service: func(namespace, name string) *corev1.Service { return find(f.services, namespace, name) },
		Permits: func(from traefik.Referrer, namespace, service string) bool {
			return f.settings().crossNamespace || granted(f.grants, from, namespace, service)
		},
		AssumeServices: true,
	}
}
