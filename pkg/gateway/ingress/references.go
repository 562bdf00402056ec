package ingress

import (
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/util/validation"
)

// Kinds of the objects in the queue.
const (
	ingressKind   = "Ingress"
	serviceKind   = "Service"
	secretKind    = "Secret"
	configMapKind = "ConfigMap"
)

// key returns the key of an object: its kind, namespace and name. Listeners have no namespace. It is
// equal to the annotation of the documents that are written for the object.
func key(parts ...string) string { return strings.Join(parts, "/") }

// parse returns the parts of a key.
func parse(key string) (kind, namespace, name string) {
	parts := strings.Split(key, "/")
	switch len(parts) {
	case 3:
		return parts[0], parts[1], parts[2]
	case 2:
		return parts[0], "", parts[1]
	}
	return "", "", ""
}

// references returns the keys of the objects that an Ingress refers to. All of them are in its
// namespace.
func references(in *networkingv1.Ingress) []string {
	var list []string
	add := func(kind, name string) {
		if validName(name) {
			list = append(list, key(kind, in.Namespace, name))
		}
	}
	for _, s := range servicesOf(in) {
		add(serviceKind, s.Name)
	}
	for _, t := range in.Spec.TLS {
		add(secretKind, t.SecretName)
	}
	for _, name := range []string{authSecret, backendCASecret, clientCASecret} {
		add(secretKind, localName(in, in.Annotations[nginxPrefix+name]))
	}
	for _, name := range []string{customHeaders, authHeaders} {
		add(configMapKind, localName(in, in.Annotations[nginxPrefix+name]))
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// validName reports whether an object can have a name. The client rejects a request for another one, and
// the route would never be published.
func validName(name string) bool { return len(validation.IsDNS1123Subdomain(name)) == 0 }

// servicesOf returns the backends of an Ingress that are Services.
func servicesOf(in *networkingv1.Ingress) (list []*networkingv1.IngressServiceBackend) {
	if in.Spec.DefaultBackend != nil {
		list = append(list, in.Spec.DefaultBackend.Service)
	}
	for _, r := range in.Spec.Rules {
		if r.HTTP != nil {
			for _, p := range r.HTTP.Paths {
				list = append(list, p.Backend.Service)
			}
		}
	}
	return slices.DeleteFunc(list, func(s *networkingv1.IngressServiceBackend) bool { return s == nil })
}

// localName returns the name of a reference such as NAME or NAMESPACE/NAME, or "" if the namespace is
// not that of the Ingress. Otherwise an Ingress could use the Secrets of others.
func localName(in *networkingv1.Ingress, reference string) string {
	if namespace, name, qualified := strings.Cut(reference, "/"); qualified {
		if namespace != in.Namespace {
			return ""
		}
		return name
	}
	return reference
}
